//go:build linux && amd64

package exact

import (
	"math/rand/v2"
	"syscall"
	"time"
)

// explorer carries out the choices of Options.Orders: it delays threads and preempts goroutines, at system calls and at
// line breakpoints. With that option the seed also chooses the order of goroutines, and each such departure from the
// default schedule is a choice.
//
// Options.Choices limits their number. To show a user which goroutines the last choice concerns, the explorer sends
// SIGQUIT, at which a Go program dumps all stacks, the running goroutine's first. With Options.Quit that is the delayed
// goroutine, and with Options.Next the one that runs in its place. orders.seeking is set until a thread enters it.
type explorer struct {
	clock    *clock
	progress *progress
	journal  *journal
	orders   *orders
	queue    *runQueue
	sysmon   *sysmonDriver
	emulator *emulator
	stepper  *stepper
	tests    *testSeeder
}

// perturbCall is called before a thread's system call. At random, it delays the thread or preempts its goroutine; if
// the thread is in Go's scheduler, it may preempt the next goroutine that it enters. It reports whether the call has
// been postponed until the thread is scheduled again.
func (ex *explorer) perturbCall(t *thread) bool {
	o := ex.orders
	if o.disabled() || o.callOdds == 0 || o.rand.IntN(o.callOdds) != 0 || t == t.proc.sysmon.thread {
		return false
	}

	// A held thread keeps its P, so other goroutines can run only if there are several.
	if o.processors > 1 && o.rand.IntN(4) != 0 {
		t.onSchedule = func() { ex.emulator.handle(t) }
		ex.hold(t, maxHoldDoublings)
		return true
	}

	// A thread on g0 has no goroutine to preempt yet.
	if o.rand.IntN(2) == 0 && t.proc.switchPoints() != nil && t.onG0() {
		o.preemptNext = true
		t.proc.trapNextSwitch()
		return false
	}

	t.onSchedule = func() { ex.emulator.handle(t) }
	ex.preempt(t)
	return true
}

// A hold lasts shortestHold << n, for a random n below maxHoldDoublings: from 16 µs to 33 ms. It is shorter if the
// seed's delay budget does not cover it (delays.go).
const (
	shortestHold     = 16 * time.Microsecond
	maxHoldDoublings = 12
)

// hold delays a thread for a random virtual time below shortestHold << doublings, as the kernel of a busy machine
// might. If the budget does not allow that, or the thread has a rank, it is delayed only while other threads can run. A
// rank is a goroutine's random priority: of the held threads, that with the lowest resumes first (ranks.go).
func (ex *explorer) hold(t *thread, doublings int) {
	ex.orders.countChoice(t, nil)

	// At the last choice of Options.Quit the thread goes on, so that it prints the stacks at once.
	if ex.orders.dumpDelayed && ex.orders.disabled() {
		ex.queue.pushFront(t)
		ex.queue.current = nil
		return
	}

	ex.queue.accountDelays()
	span := shortestHold << maxHoldDoublings
	if t.rank == 0 {
		span = shortestHold << ex.orders.rand.IntN(doublings)
	}
	t.held = true
	t.briefHold = t.rank != 0 || !ex.orders.delays.affords(span)
	if t.briefHold {
		span = min(span, ex.orders.delays.briefLimit())
	}
	ex.queue.wait(ex.clock.now() + uint64(span))
}

// preempt makes Go's sysmon preempt the goroutine of the running thread t at its next function call, so that other
// goroutines run first.
func (ex *explorer) preempt(t *thread) {
	ex.orders.countChoice(t, nil)
	ex.queue.pushFront(t)
	ex.queue.current = nil
	ex.queue.accountDelays()
	o := ex.orders

	// Sysmon needs one iteration to see the goroutine, and another to see that it is still running. The time that this
	// takes is usually hidden. Sometimes all threads see it pass, as on a loaded machine.
	iterations := 2 + o.rand.IntN(2)
	span := time.Duration(iterations) * timeSlice
	visible := o.rand.IntN(o.visibleOdds) == 0 && t.proc.sysmon.thread != nil && o.delays.affords(span)
	if visible {
		o.delays.charge(span)
	}
	ex.sysmon.run(t.proc, iterations, timeSlice, !visible)
}

// hitLineBreakpoint handles a thread that hit an int3, and reports whether it was a line breakpoint.
func (ex *explorer) hitLineBreakpoint(t *thread) bool {
	if t.proc.breakpoints.at == nil || syscall.PtraceGetRegs(t.id, &t.regs) != nil {
		return false
	}
	s, o := t.proc.breakpoints.at[t.regs.Rip-1], ex.orders
	if s == nil {
		return false
	}

	t.regs.Rip, t.regsDirty = s.at, true
	ex.journal.event(t, "breakpoint", int(s.at-t.proc.entryPoint))
	s.hits++
	if s.hits == 1 {
		t.proc.breakpoints.used = append(t.proc.breakpoints.used, s)
	}

	// The choices at a hit have a generator of their own, so that they depend only on the test, the line and the number
	// of the hit.
	stream := o.rand
	o.rand = rand.New(rand.NewPCG(mix(o.seed+s.key), mix(s.hits)))
	defer func() { o.rand = stream }()
	ex.tests.setCheaprand(t, o.rand.Uint64())

	// s.left counts the hits until the breakpoint is removed, and is 0 until it is chosen here.
	if s.left == 0 {
		s.left = maxHits >> o.rand.IntN(5)
		if o.breakpointPolicy.ranked {
			s.left = maxHits
		}
	}

	// A thread that was delayed here hits the same breakpoint again when it resumes, and must now pass it.
	again := t.heldAt == s
	t.heldAt = nil

	// The thread goes on at once, is delayed before the line, or is delayed a few instructions into the line.
	switch {
	case again || o.disabled() || o.rand.IntN(o.breakpointPolicy.hitOdds) != 0:
		ex.progress.invisibleStop = ex.stepper.stepOverLine(t, s)
	case o.rand.IntN(4) != 0:
		t.heldAt = s
		ex.delayAtBreakpoint(t)
	case ex.stepper.stepOverLine(t, s) && ex.stepper.stepN(t, o.rand.IntN(4)): // a race may lie within one line
		ex.delayAtBreakpoint(t)
	}
	return true
}

// delayAtBreakpoint delays a thread at a breakpoint, so that other goroutines run first. Normally it suspends the
// thread, which keeps its P meanwhile. If that would leave no P for the others, it makes Go's sysmon preempt the
// goroutine instead.
func (ex *explorer) delayAtBreakpoint(t *thread) {
	o := ex.orders
	if t.proc.breakpoints.holding+1 >= o.processors {
		ex.preempt(t)
		return
	}

	t.proc.breakpoints.holding++
	t.onSchedule = func() {
		t.proc.breakpoints.holding--

		// Options.Next is waiting for a goroutine to run. This one resumes without passing a switch point, so it is
		// dumped here.
		if o.seeking && o.delayedG != 0 {
			o.seeking = false
			t.dumpStacks()
		}
	}

	if o.breakpointPolicy.ranked {
		t.rank = o.rank(t.regs.R14) // Go code keeps its goroutine there
	}
	ex.hold(t, o.breakpointPolicy.holdDoublings)
}

// rearm is called at each intercepted system call. It occasionally sets a removed breakpoint again, so that a long run
// always has some. It ignores calls made while a thread is delayed at a breakpoint, since the delay itself causes
// those.
func (ex *explorer) rearm(t *thread) {
	const calls = 32 // on average, one breakpoint is restored per this many calls
	o, removed := ex.orders, t.proc.breakpoints.removed
	if o.disabled() || len(removed) == 0 || t.proc.breakpoints.holding > 0 || t == t.proc.sysmon.thread ||
		o.rand.IntN(calls) != 0 {
		return
	}

	i, last := o.rand.IntN(len(removed)), len(removed)-1
	removed[i].restore(t.id)
	removed[i] = removed[last]
	t.proc.breakpoints.removed = removed[:last]
}

// hitSwitchPoint reports whether the thread stopped at the breakpoint of a switch point (goroutine.go). If so, it
// removes those breakpoints and does what they were set for: it preempts the goroutine, or makes the program dump its
// stacks.
func (ex *explorer) hitSwitchPoint(t *thread) bool {
	p, o := t.proc, ex.orders
	if p.switches == nil {
		return false
	}

	_ = syscall.PtraceGetRegs(t.id, &t.regs)
	for i, at := range p.switches.at {
		if t.regs.Rip == at+1 {
			t.regs.Rip, t.regsDirty = at, true
			p.trapsSwitch = false
			p.switches.setBreakpoints(t.id, false)
			ex.journal.event(t, "entered", int(at))

			inSystemStack := i != 0
			switch {
			case o.seeking && o.delayedG == 0 && inSystemStack:
				// The goroutine to dump is returning from work that the runtime did for it.
				o.seeking = false
				if ex.stepper.stepOutOfSystemStack(t) {
					t.sendSignal(syscall.SIGQUIT)
				}
			case o.seeking &&
				(inSystemStack || t.regs.R14 == o.delayedG || (o.delayedG != 0 && t.entersRuntimeGoroutine())):
				// This is not the goroutine to dump, so the search goes on.
				if ex.stepper.stepOver(t) {
					p.trapNextSwitch()
				}
			case o.seeking:
				o.seeking = false
				if ex.stepper.stepOver(t) { // otherwise the stack trace would end in Go's scheduler
					t.sendSignal(syscall.SIGQUIT)
				}
			case o.preemptNext:
				// The last choice of Options.Next sets these breakpoints again, so the thread must pass this one first.
				o.preemptNext = false
				if !o.dumpNext || o.made+1 != o.limit || ex.stepper.stepOver(t) {
					ex.preempt(t)
				}
			case ex.clock.now() >= t.scheduledAt+uint64(timeSlice):
				ex.sysmon.preempt(t)
			}
			return true
		}
	}
	return false
}
