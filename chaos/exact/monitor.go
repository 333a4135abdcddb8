//go:build linux && amd64

package exact

import (
	"syscall"
	"time"
)

// sysmonDriver preempts goroutines, and frees the Ps of blocked ones, by letting Go's sysmon thread run at chosen
// points.
type sysmonDriver struct {
	clock *clock
	procs *processTable
	queue *runQueue
}

// monitor controls sysmon, the thread of Go's runtime that takes the P from goroutines that run for long or block in a
// system call. Sysmon would act by real time, so it is parked, and given turns only when needed.
type monitor struct {
	thread *thread // sysmon's thread, the second of a Go program
	dozes  bool    // sysmon is parked
	turns  int     // number of iterations of its loop that sysmon may still run
	step   uint64  // virtual nanoseconds that pass before each iteration
	hides  bool    // those advances of the clock are undone before other threads run
	// before is the time to set the clock back to when another thread runs, or 0.
	before uint64
}

// slice is the time slice that Go's sysmon grants a goroutine.
const slice = 10 * time.Millisecond

func (m *monitor) find(t *thread) {
	if m.thread == nil && t.of.isGo {
		m.thread = t
	}
}

// interrupt deschedules t, and lets Go's sysmon preempt its goroutine. Sysmon does that only after it has seen a time
// slice pass, so the clock is advanced for sysmon and set back before any other thread runs.
func (d *sysmonDriver) interrupt(t *thread) {
	d.queue.push(t)
	d.queue.holder = nil
	d.watch(t.of, 2, slice, true)
}

// idles reports whether the thread can be preempted now: it is not in the middle of a system call, is not exiting, and
// is not Go's sysmon.
func (t *thread) idles() bool {
	return !t.toEnd && t.again == nil && !t.exits && t != t.of.monitor.thread
}

// watch lets the sysmon thread of p run the given number of iterations (turns) of its loop. The clock advances by step
// before each, and is set back afterwards if hidden is set. If sysmon is parked, watch schedules it next and returns
// true. If the program has already woken it, the iterations begin when it would next sleep.
func (d *sysmonDriver) watch(p *process, turns int, step time.Duration, hidden bool) bool {
	m := &p.monitor
	if m.thread == nil {
		return false
	}
	m.turns, m.step, m.hides = turns, uint64(step), hidden
	if !m.dozes {
		return false
	}
	d.queue.waiting = without(d.queue.waiting, m.thread)
	d.look(m)
	d.queue.pushFront(m.thread)
	return true
}

// look starts one iteration of sysmon's loop: it advances the clock by m.step and ends sysmon's sleep.
func (d *sysmonDriver) look(m *monitor) {
	m.turns--
	if m.hides && m.before == 0 {
		m.before = d.clock.now()
	}
	d.clock.pass(m.step)
	if m.thread.futex != 0 {
		m.thread.fail(syscall.ETIMEDOUT)
	} else {
		m.thread.answer(0)
	}
	m.thread.futex = 0
	m.dozes = false
}

// doze handles a sleep of the sysmon thread t. It starts the next iteration if any are left, and otherwise parks the
// thread.
func (d *sysmonDriver) doze(t *thread) {
	m := &t.of.monitor
	if m.turns > 0 {
		d.look(m)
		return
	}
	d.rewind(m)
	m.dozes = true
	d.queue.holder = nil
}

// hideTime is called before thread t resumes. It undoes the clock advances that were meant only for a sysmon thread
// other than t. Such advances can still be in effect, because another thread may run between two iterations of sysmon
// while sysmon waits for a lock.
func (d *sysmonDriver) hideTime(t *thread) {
	for _, p := range d.procs.processes {
		if p.monitor.thread != t {
			d.rewind(&p.monitor)
		}
	}
}

// rewind sets the clock back to where it was before the advances that were meant only for m's sysmon thread.
func (d *sysmonDriver) rewind(m *monitor) {
	if m.before != 0 {
		d.clock.set(m.before)
		m.before = 0
	}
}

// timeOver is called when the running thread's time slice is over. It preempts the thread's goroutine or, if the thread
// is in Go's scheduler, the next goroutine that it enters.
func (d *sysmonDriver) timeOver(t *thread) {
	switch {
	case t.of.guarded:
	case t.of.enters() != nil && t.schedules():
		t.of.guard()
	default: // with an unknown scheduler, sysmon may find no goroutine
		d.interrupt(t)
	}
}

// handOver lets Go's sysmon thread run, so that it takes the P from t and gives it to another thread. t is blocked in a
// system call.
func (d *sysmonDriver) handOver(t *thread) { d.watch(t.of, 3, slice, true) }

// replace is like handOver, for a thread that waits in a system call that the scheduler emulates. It does nothing
// unless a goroutine made the call: most of these calls come from Go's own scheduler, and then there is no P to hand
// over.
func (d *sysmonDriver) replace(t *thread) {
	if g := t.goroutine(); g != 0 && !t.schedules() {
		d.handOver(t)
	}
}
