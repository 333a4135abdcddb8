//go:build linux && amd64

package exact

import (
	"slices"
	"syscall"
	"time"
)

// A system call may block on an event that the scheduler cannot see: data in a pipe, a child's exit, a file lock.
// Another thread then runs, and the blocked one rejoins the run queue when its call can return.

// run resumes t, the running thread, and waits until it stops, exits (ended), or blocks in a system call (blocked).
// status is the ptrace status of the stop.
func (sc *scheduler) run(t *thread) (status int, ended, blocked bool) {
	if !t.polls {
		sc.moves++
	}
	sc.hideTime(t)
	if !sc.stepped && !sc.reprobes(t) { // a stop by the watchdog changes nothing
		sc.setAlarm(t)
		if sc.observes && t != t.of.monitor.thread {
			sc.markFileTime()
		}
	}
	sc.stepped = false
	sc.reseed(t)
	sc.showCall(t)
	if sc.awaitDelivery(t.of); sc.tcp != nil {
		sc.tcp.last = t.of
	}
	t.resume()
	if t.blocks {
		t.blocks = false
		return sc.observe(t)
	}
	for {
		sc.turns.Add(1)
		sc.running.Store(t)
		_, status, err := stopped(oneThread, t.id, 0)
		sc.running.Store(nil)
		if err != nil || !sc.faulted(t, status) {
			return status, err != nil, false
		}
		t.resume()
	}
}

// observe polls a thread that is in a system call that may block, until the thread stops, exits, or is asleep in the
// kernel. The results are as for run.
func (sc *scheduler) observe(t *thread) (status int, ended, blocked bool) {
	for nap := time.Microsecond; ; nap = min(2*nap, time.Millisecond) {
		sleeps := t.sleeps() // read first: it may exit between the two checks
		id, status, err := stopped(oneThread, t.id, withoutWaiting)
		if err != nil || id != 0 {
			return status, err != nil, false
		}
		if sleeps {
			return 0, false, true
		}
		time.Sleep(nap)
	}
}

// leave deschedules a thread that is blocked in a system call.
func (sc *scheduler) leave(t *thread) {
	sc.journal.event(sc, t, "away", 0)
	sc.blockedInCall = append(sc.blockedInCall, t)
	sc.holder = nil
	sc.classify(t)
	sc.noteBlocked(t)
	sc.handOver(t)
}

// handOver lets Go's sysmon thread run, so that it takes the P from t and gives it to another thread. t is blocked in a
// system call.
func (sc *scheduler) handOver(t *thread) { sc.watch(t.of, 3, slice, true) }

// replace is like handOver, for a thread that waits in a system call that the scheduler emulates. It does nothing
// unless a goroutine made the call: most of these calls come from Go's own scheduler, and then there is no P to hand
// over.
func (sc *scheduler) replace(t *thread) {
	if g := t.goroutine(); g != 0 && !t.schedules() {
		sc.handOver(t)
	}
}

// mayReturn reports whether settle has to run: some thread is blocked in a system call that may have returned
// unnoticed.
func (sc *scheduler) mayReturn() bool {
	return slices.ContainsFunc(sc.blockedInCall, func(t *thread) bool { return !sc.sealed || !t.awaitsChild() })
}

// settle moves the threads whose blocking call has returned to the run queue, and removes those that have exited. It
// reports whether there were any of either kind.
func (sc *scheduler) settle() bool {
	back := false
	for _, t := range slices.Clone(sc.blockedInCall) {
		if sc.over || !slices.Contains(sc.blockedInCall, t) { // its process has exited meanwhile
			continue
		}
		switch status, ended, blocked := sc.observe(t); {
		case ended:
			sc.ended(t)
		case !blocked:
			sc.blockedInCall = without(sc.blockedInCall, t)
			sc.returned(t, status)
			sc.ready = append(sc.ready, t)
		default:
			continue
		}
		back = true
	}
	return back
}

// returned handles a thread whose system call has returned or was interrupted by a signal.
func (sc *scheduler) returned(t *thread, status int) {
	after := t.after
	t.toEnd, t.after = false, nil
	switch {
	case status == callEnds && after != nil:
		_ = syscall.PtraceGetRegs(t.id, &t.regs)
		after()
	case status != callEnds && !t.kicked.Swap(false):
		t.signal = status & 0xff
	}
}

// interrupted handles a thread that the watchdog stopped. It is in a long computation, or blocked in a system call that
// is not intercepted.
func (sc *scheduler) interrupted(t *thread) {
	_ = syscall.PtraceGetRegs(t.id, &t.regs)
	if !t.inCall() {
		switch sc.stepped = true; {
		case !sc.sealed:
			sc.computes(t)
		case readSignals(sc.root.id, sc.root.id).shared.has(syscall.SIGKILL):
			sc.exited(sc.root)
		}
		return
	}
	sc.journal.event(sc, t, "interrupted", int(t.regs.Rip))
	blocks := func() { t.toEnd, t.blocks = true, true }
	if sc.intercepts(t.call()) || sc.observesCall(t) {
		t.repeat(t.regs, func() { sc.decide(t); blocks() })
		return
	}
	t.repeat(t.regs, nil)
	t.toEnd, t.after = true, blocks // it also stops when the call begins
}

// inCall reports whether a signal interrupted the thread in a system call.
func (t *thread) inCall() bool {
	const first, last = 512, 516 // ERESTARTSYS and the like: the call will be restarted
	e := -int64(t.regs.Rax)
	return int64(t.regs.Orig_rax) >= 0 && (e >= first && e <= last || e == int64(syscall.EINTR))
}
