//go:build linux && amd64

package exact

import (
	"slices"
	"syscall"
	"time"
)

// A system call may block on an event that the scheduler cannot see: data in a pipe, a child's exit, a file lock.
// Another thread then runs, and the blocked one rejoins the run queue when its call can return.

// run resumes the holder until it stops, exits, or blocks in a system call.
func (sc *scheduler) run(t *thread) (status int, ended, blocked bool) {
	if !t.polls {
		sc.moves++
	}
	sc.hideTime(t)
	if !sc.stepped { // a stop by the watchdog changes nothing
		sc.setAlarm(t)
	}
	sc.stepped = false
	t.resume()
	if t.blocks {
		t.blocks = false
		return sc.observe(t)
	}
	sc.turns.Add(1)
	sc.running.Store(t)
	_, status, err := stopped(oneThread, t.id, 0)
	sc.running.Store(nil)
	return status, err != nil, false
}

// observe waits for a thread that makes a call that may block.
func (sc *scheduler) observe(t *thread) (status int, ended, blocked bool) {
	for nap := time.Microsecond; ; nap = min(2*nap, time.Millisecond) {
		sleeps := t.state() == 'S' // read first: it may exit between the two checks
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
	if sc.readsInput(t) {
		sc.warnings.add(warnWaiting)
	}
	sc.handOver(t)
}

// readsInput reports whether a blocked thread is reading the program's standard input, which arrives in real time.
func (sc *scheduler) readsInput(t *thread) bool {
	return t.call() == syscall.SYS_READ && t.of.descriptor(t.argument(0)) == sc.input
}

// handOver runs sysmon, so that it hands the P of a goroutine that is blocked in a system call to another thread.
func (sc *scheduler) handOver(t *thread) { sc.watch(t.of, 3, slice, true) }

// replace is handOver for a thread that waits in an emulated call. Go's scheduler makes most of these calls, and then
// there is no goroutine whose P could be handed over.
func (sc *scheduler) replace(t *thread) {
	if g := t.goroutine(); g != 0 && !t.schedules() {
		sc.handOver(t)
	}
}

// settle moves the threads whose blocking call has returned to the run queue. It reports whether there were any.
func (sc *scheduler) settle() bool {
	back := false
	for _, t := range slices.Clone(sc.blockedInCall) {
		id, status, err := stopped(oneThread, t.id, withoutWaiting)
		if s := t.state(); err == nil && id == 0 && s != 'S' && s != 0 {
			_, status, err = stopped(oneThread, t.id, 0)
			id = t.id
		}
		switch {
		case err != nil:
			sc.ended(t)
		case id != 0:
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

// expect waits for the thread that a child process's exit unblocks, if there is one. The kernel may wake it with a
// delay.
func (sc *scheduler) expect() {
	const looks = 50
	for range looks {
		if len(sc.blockedInCall) == 0 || sc.settle() {
			return
		}
		time.Sleep(100 * time.Microsecond)
	}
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
	sc.journal.event(sc, t, "interrupted", int(t.regs.Rip))
	if !t.inCall() {
		sc.stepped = true
		sc.computes(t)
		return
	}
	blocks := func() { t.toEnd, t.blocks = true, true }
	if hears(t.call()) || sc.observesCall(t) {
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
