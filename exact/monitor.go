//go:build linux && amd64

package exact

import (
	"slices"
	"syscall"
	"time"
)

// monitor controls sysmon, the thread of Go's runtime that takes the P from goroutines that run for long or block in a
// system call. Sysmon would act by real time, so it is parked, and given turns only when needed.
type monitor struct {
	thread *thread // the second thread of a Go program
	dozes  bool    // it is parked
	turns  int     // remaining turns
	step   uint64  // how far the clock advances at each turn
	hides  bool    // other threads do not see that advance
	before uint64  // if nonzero, the clock is reset to this when another thread runs
}

// slice is the time slice that Go's sysmon grants a goroutine.
const slice = 10 * time.Millisecond

func (m *monitor) find(t *thread) {
	if m.thread == nil && t.of.isGo {
		m.thread = t
	}
}

// interrupt preempts the running goroutine and deschedules its thread. Only the monitor sees the time that this takes.
func (sc *scheduler) interrupt(t *thread) {
	sc.ready = append(sc.ready, t)
	sc.holder = nil
	sc.watch(t.of, 2, slice, true)
}

// idles reports whether the thread can be preempted now: it is not in a system call, not exiting, and not the monitor.
func (t *thread) idles() bool {
	return !t.toEnd && t.again == nil && !t.exits && t != t.of.monitor.thread
}

// watch schedules the monitor of p next, and reports whether p has a parked monitor. If the program has already woken
// the monitor, its turns begin when it would next sleep.
func (sc *scheduler) watch(p *process, turns int, step time.Duration, hidden bool) bool {
	m := &p.monitor
	if m.thread == nil {
		return false
	}
	m.turns, m.step, m.hides = turns, uint64(step), hidden
	if !m.dozes {
		return false
	}
	sc.waiting = without(sc.waiting, m.thread)
	sc.look(m)
	sc.ready = slices.Insert(sc.ready, 0, m.thread)
	return true
}

// look begins a turn of the monitor.
func (sc *scheduler) look(m *monitor) {
	m.turns--
	if m.hides && m.before == 0 {
		m.before = sc.clock.now()
	}
	sc.clock.pass(m.step)
	if m.thread.futex != 0 {
		m.thread.fail(syscall.ETIMEDOUT)
	} else {
		m.thread.answer(0)
	}
	m.thread.futex = 0
	m.dozes = false
}

// doze ends a turn of the monitor.
func (sc *scheduler) doze(t *thread) {
	m := &t.of.monitor
	if m.turns > 0 {
		sc.look(m)
		return
	}
	sc.rewind(m)
	m.dozes = true
	sc.holder = nil
}

// hideTime is called before a thread resumes. That can happen between two turns of the monitor, while the monitor waits
// for a lock.
func (sc *scheduler) hideTime(t *thread) {
	for _, p := range sc.processes {
		if p.monitor.thread != t {
			sc.rewind(&p.monitor)
		}
	}
}

// rewind hides the time that the monitor saw.
func (sc *scheduler) rewind(m *monitor) {
	if m.before != 0 {
		sc.clock.set(m.before)
		m.before = 0
	}
}
