//go:build linux && amd64

package exact

import (
	"math/rand/v2"
	"syscall"
	"time"
)

// explorer carries out the choices of Options.Orders: it delays threads and preempts goroutines, at system calls and at
// line breakpoints.
type explorer struct {
	clock    *clock
	progress *progress
	journal  *journal
	orders   *orders
	queue    *runQueue
	sysmon   *sysmonDriver
	emulator *emulator
	stepper  *stepper
	tests    *tests
}

// shake is called before a thread's system call. At random, it delays the thread or preempts its goroutine; if the
// thread is in Go's scheduler, it may preempt the next goroutine that it enters. It reports whether the call has been
// postponed until the thread is scheduled again.
func (ex *explorer) shake(t *thread) bool {
	o := ex.orders
	if o.over() || o.rare == 0 || o.rand.IntN(o.rare) != 0 || t == t.of.monitor.thread {
		return false
	}
	if o.processors > 1 && o.rand.IntN(4) != 0 {
		t.first = func() { ex.emulator.decide(t) }
		ex.hold(t, longestHold)
		return true
	}
	if o.rand.IntN(2) == 0 && t.of.enters() != nil && t.schedules() {
		o.next = true
		t.of.guard()
		return false
	}
	t.first = func() { ex.emulator.decide(t) }
	ex.disturb(t)
	return true
}

// An injected delay of a thread lasts shortestHold << n, for a random n below longestHold: from 16 µs to 33 ms. It is
// shorter if the seed's delay budget does not cover it (delays.go).
const shortestHold, longestHold = 16 * time.Microsecond, 12 // longestHold is an exponent of 2

// hold delays a thread for a random virtual time below shortestHold << doublings, as the kernel of a busy machine
// might. If the budget does not allow that, or the thread has a rank, it is delayed only while other threads can run.
func (ex *explorer) hold(t *thread, doublings int) {
	ex.orders.choose(t, nil)
	if ex.orders.quit && ex.orders.over() { // dump at once
		ex.queue.pushFront(t)
		ex.queue.holder = nil
		return
	}
	ex.queue.bookDelays()
	span := shortestHold << longestHold
	if t.rank == 0 {
		span = shortestHold << ex.orders.rand.IntN(doublings)
	}
	t.held, t.briefly = true, t.rank != 0 || !ex.orders.delays.affords(span)
	if t.briefly {
		span = min(span, ex.orders.delays.brief())
	}
	ex.queue.wait(ex.clock.now() + uint64(span))
}

// disturb makes Go's sysmon preempt the goroutine of the running thread t at its next function call, so that other
// goroutines run first.
func (ex *explorer) disturb(t *thread) {
	ex.orders.choose(t, nil)
	ex.queue.pushFront(t)
	ex.queue.holder = nil
	ex.queue.bookDelays()
	o := ex.orders
	turns := 2 + o.rand.IntN(2) // one turn sees the goroutine, the next that it is still running
	span := time.Duration(turns) * slice
	seen := o.rand.IntN(o.busy) == 0 && t.of.monitor.thread != nil && o.delays.affords(span)
	if seen {
		o.delays.take(span)
	}
	ex.sysmon.watch(t.of, turns, slice, !seen)
}

// hitLineBreakpoint handles a thread that hit an int3, and reports whether it was a line breakpoint.
func (ex *explorer) hitLineBreakpoint(t *thread) bool {
	if t.of.breakpoints.at == nil || syscall.PtraceGetRegs(t.id, &t.regs) != nil {
		return false
	}
	s, o := t.of.breakpoints.at[t.regs.Rip-1], ex.orders
	if s == nil {
		return false
	}
	t.regs.Rip, t.changed = s.at, true
	ex.journal.event(t, "breakpoint", int(s.at-t.of.start))
	if s.hits++; s.hits == 1 {
		t.of.breakpoints.used = append(t.of.breakpoints.used, s)
	}
	stream := o.rand // the choices at a hit depend only on the test, the line and the number of the hit
	o.rand = rand.New(rand.NewPCG(mix(o.seed+s.key), mix(s.hits)))
	defer func() { o.rand = stream }()
	ex.tests.resync(t, o.rand.Uint64())
	if s.left == 0 {
		s.left = mostHits >> o.rand.IntN(5)
		if o.breakpointPolicy.ranked {
			s.left = mostHits
		}
	}
	again := t.caught == s
	t.caught = nil
	switch {
	case again || o.over() || o.rand.IntN(o.breakpointPolicy.rare) != 0:
		ex.progress.stepped = ex.stepper.pastLineBreakpoint(t, s)
	case o.rand.IntN(4) != 0:
		t.caught = s
		ex.catch(t)
	case ex.stepper.pastLineBreakpoint(t, s) && ex.stepper.stride(t, o.rand.IntN(4)): // a race may lie within one line
		ex.catch(t)
	}
	return true
}

// catch delays a thread at a breakpoint, so that other goroutines run first. Normally it suspends the thread, which
// keeps its P meanwhile. If that would leave no P for the others, it makes Go's sysmon preempt the goroutine instead.
func (ex *explorer) catch(t *thread) {
	o := ex.orders
	if t.of.breakpoints.holding+1 >= o.processors {
		ex.disturb(t)
		return
	}
	t.of.breakpoints.holding++
	t.first = func() {
		t.of.breakpoints.holding--
		if o.seek && o.lost != 0 { // its goroutine resumes without passing through Go's scheduler
			o.seek = false
			t.dump()
		}
	}
	if o.breakpointPolicy.ranked {
		t.rank = o.rank(t.regs.R14) // Go code keeps its goroutine there
	}
	ex.hold(t, o.breakpointPolicy.longest)
}

// rearm is called at each intercepted system call. It occasionally sets a removed breakpoint again, so that a long run
// always has some. It ignores calls made while a thread is delayed at a breakpoint, since the delay itself causes
// those.
func (ex *explorer) rearm(t *thread) {
	const calls = 32 // on average, one breakpoint is restored per this many calls
	o, lifted := ex.orders, t.of.breakpoints.lifted
	if o.over() || len(lifted) == 0 || t.of.breakpoints.holding > 0 || t == t.of.monitor.thread ||
		o.rand.IntN(calls) != 0 {
		return
	}
	i, last := o.rand.IntN(len(lifted)), len(lifted)-1
	lifted[i].restore(t.id)
	lifted[i] = lifted[last]
	t.of.breakpoints.lifted = lifted[:last]
}

// entered reports whether the thread stopped at one of the breakpoints for entering a goroutine. If so, it removes them
// and does what they were set for: it preempts the goroutine, or makes the program dump its stacks.
func (ex *explorer) entered(t *thread) bool {
	p := t.of
	if p.entrance == nil {
		return false
	}
	_ = syscall.PtraceGetRegs(t.id, &t.regs)
	for i, at := range p.entrance.at {
		if t.regs.Rip == at+1 {
			t.regs.Rip, t.changed = at, true
			p.guarded = false
			p.entrance.guard(t.id, false)
			ex.journal.event(t, "entered", int(at))
			switch {
			case ex.orders.seek && ex.orders.lost == 0 && i != 0: // returning from runtime work for this goroutine
				ex.orders.seek = false
				if ex.stepper.leavesRuntime(t) {
					t.send(syscall.SIGQUIT)
				}
			case ex.orders.seek && (i != 0 || t.regs.R14 == ex.orders.lost || ex.orders.lost != 0 && t.entersHelper()): // not the goroutine sought
				if ex.stepper.pastBreakpoint(t) {
					p.guard()
				}
			case ex.orders.seek:
				ex.orders.seek = false
				if ex.stepper.pastBreakpoint(t) { // otherwise the stack trace would end in the scheduler
					t.send(syscall.SIGQUIT)
				}
			case ex.orders.next:
				ex.orders.next = false
				if o := ex.orders; !o.dumpNext || o.made+1 != o.most || ex.stepper.pastBreakpoint(t) {
					ex.disturb(t)
				}
			case ex.clock.now() >= t.since+uint64(slice):
				ex.sysmon.interrupt(t)
			}
			return true
		}
	}
	return false
}
