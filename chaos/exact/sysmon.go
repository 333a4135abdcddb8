//go:build linux && amd64

package exact

import (
	"syscall"
	"time"
)

// sysmonDriver controls sysmon, the thread of Go's runtime that takes the P from goroutines that run for long or block
// in a system call. Sysmon would act by real time, so it is parked. The driver lets it run a few iterations of its loop
// when a goroutine is to be preempted, or a blocked thread's P is needed.
type sysmonDriver struct {
	clock *clock
	procs *processTable
	queue *runQueue
}

// sysmonState is the state of one process's sysmon thread.
type sysmonState struct {
	// thread is sysmon's thread, the second of a Go program. It is nil until that thread exists.
	thread *thread
	// parked is set while sysmon sleeps, with no deadline, until the driver or the program wakes it.
	parked bool
	// iterations is the number of iterations of its loop that sysmon may still run.
	iterations int
	// step is the number of virtual nanoseconds that pass before each iteration.
	step uint64
	// hidden is set if those advances of the clock are undone before other threads run.
	hidden bool
	// rewindTo is the time to set the clock back to when another thread runs, or 0.
	rewindTo uint64
}

// timeSlice is the time slice that Go's sysmon grants a goroutine.
const timeSlice = 10 * time.Millisecond

// identify is called for each new thread t of the process, and takes the first one of a Go program for sysmon.
func (m *sysmonState) identify(t *thread) {
	if m.thread == nil && t.proc.isGo {
		m.thread = t
	}
}

// preempt deschedules t, and lets Go's sysmon preempt its goroutine. Sysmon does that only after it has seen a time
// slice pass, so the clock is advanced for sysmon and set back before any other thread runs.
func (d *sysmonDriver) preempt(t *thread) {
	d.queue.push(t)
	d.queue.current = nil
	d.run(t.proc, 2, timeSlice, true)
}

// preemptible reports whether the thread can be preempted now: it is not in the middle of a system call, is not
// exiting, and is not Go's sysmon.
func (t *thread) preemptible() bool {
	return !t.stopAtReturn && t.onRepeat == nil && !t.exiting && t != t.proc.sysmon.thread
}

// run lets the sysmon thread of p run the given number of iterations of its loop. The clock advances by step before
// each, and is set back afterwards if hidden is set. If sysmon is parked, run schedules it next. If the program has
// already woken it, the iterations begin when it would next sleep.
func (d *sysmonDriver) run(p *process, iterations int, step time.Duration, hidden bool) {
	m := &p.sysmon
	if m.thread == nil {
		return
	}

	m.iterations = iterations
	m.step = uint64(step)
	m.hidden = hidden
	if !m.parked {
		return
	}

	d.queue.waiting = without(d.queue.waiting, m.thread)
	d.startIteration(m)
	d.queue.pushFront(m.thread)
}

// startIteration starts one iteration of sysmon's loop: it advances the clock by m.step and ends sysmon's sleep.
func (d *sysmonDriver) startIteration(m *sysmonState) {
	m.iterations--
	if m.hidden && m.rewindTo == 0 {
		m.rewindTo = d.clock.now()
	}
	d.clock.advance(m.step)
	if m.thread.futex != 0 {
		m.thread.fail(syscall.ETIMEDOUT)
	} else {
		m.thread.answer(0)
	}
	m.thread.futex = 0
	m.parked = false
}

// handleSleep handles a sleep of the sysmon thread t. It starts the next iteration if any are left, and otherwise parks
// the thread.
func (d *sysmonDriver) handleSleep(t *thread) {
	m := &t.proc.sysmon
	if m.iterations > 0 {
		d.startIteration(m)
		return
	}
	d.rewind(m)
	m.parked = true
	d.queue.current = nil
}

// rewindOthers is called before thread t resumes. It undoes the clock advances that were meant only for a sysmon thread
// other than t. Such advances can still be in effect, because another thread may run between two iterations of sysmon
// while sysmon waits for a lock.
func (d *sysmonDriver) rewindOthers(t *thread) {
	for _, p := range d.procs.all {
		if p.sysmon.thread != t {
			d.rewind(&p.sysmon)
		}
	}
}

// rewind sets the clock back to where it was before the advances that were meant only for m's sysmon thread.
func (d *sysmonDriver) rewind(m *sysmonState) {
	if m.rewindTo != 0 {
		d.clock.set(m.rewindTo)
		m.rewindTo = 0
	}
}

// endTimeSlice is called when the running thread's time slice is over. It preempts the thread's goroutine or, if the
// thread is in Go's scheduler, the next goroutine that it enters.
func (d *sysmonDriver) endTimeSlice(t *thread) {
	switch {
	case t.proc.trapsSwitch: // the next switch point will do it
	case t.proc.switchPoints() != nil && t.onG0():
		t.proc.trapNextSwitch()
	default: // with an unknown scheduler, sysmon may find no goroutine
		d.preempt(t)
	}
}

// handOffP lets Go's sysmon thread run, so that it takes the P, the right to run Go code, from t and gives it to
// another thread. t is blocked in a system call. Sysmon needs one iteration to see the call, and takes the P in the
// next, a time slice later. The third is a margin. The clock is then set back, so other threads see no delay.
func (d *sysmonDriver) handOffP(t *thread) { d.run(t.proc, 3, timeSlice, true) }

// handOffIfGoroutine is like handOffP, for a thread that waits in a system call that the scheduler emulates. It does
// nothing unless a goroutine made the call: most of these calls come from Go's own scheduler, and then there is no P to
// hand over.
func (d *sysmonDriver) handOffIfGoroutine(t *thread) {
	if g := t.goroutine(); g != 0 && !t.onG0() {
		d.handOffP(t)
	}
}
