//go:build linux && amd64

package exact

import (
	"slices"
	"syscall"
	"time"
)

// A system call may block on an event that the scheduler cannot see: data in a pipe, a child's exit, a file lock.
// Another thread then runs, and the blocked one rejoins the run queue when its call can return.

// awaitReturn polls a thread that is in a system call that may block, until the thread stops, exits, or is asleep in
// the kernel. The results are as for scheduler.runUntilStop.
func awaitReturn(t *thread) (status int, exited, blocked bool) {
	for nap := time.Microsecond; ; nap = min(2*nap, time.Millisecond) {
		asleep := t.isBlocked() // read first: it may exit between the two checks
		id, status, err := waitForStop(oneThread, t.id, withoutWaiting)
		if err != nil || id != 0 {
			return status, err != nil, false
		}
		if asleep {
			return 0, false, true
		}
		time.Sleep(nap)
	}
}

// descheduleBlocked deschedules a thread that is blocked in a system call.
func (sc *scheduler) descheduleBlocked(t *thread) {
	sc.journal.event(t, "away", 0)
	sc.queue.blockedInCall = append(sc.queue.blockedInCall, t)
	sc.queue.current = nil
	sc.external.classifyBlocked(t)
	sc.external.warnIfSealed(t)
	sc.sysmon.handOffP(t)
}

// mayHaveReturned reports whether collectReturned has to run: some thread is blocked in a system call that may have
// returned unnoticed. In a sealed run, a wait for a child does not count: processExited collects it.
func (lc *lifecycle) mayHaveReturned() bool {
	return slices.ContainsFunc(lc.queue.blockedInCall, func(t *thread) bool {
		return !lc.mode.sealed || !t.awaitsChild()
	})
}

// collectReturned moves the threads whose blocking call has returned to the run queue, and removes those that have
// exited. It reports whether there were any of either kind.
func (lc *lifecycle) collectReturned() bool {
	found := false
	for _, t := range slices.Clone(lc.queue.blockedInCall) {
		if lc.procs.finished || !slices.Contains(lc.queue.blockedInCall, t) { // its process has exited meanwhile
			continue
		}
		switch status, exited, blocked := awaitReturn(t); {
		case exited:
			lc.threadExited(t)
		case !blocked:
			lc.queue.blockedInCall = without(lc.queue.blockedInCall, t)
			finishBlockedCall(t, status)
			lc.queue.push(t)
		default:
			continue
		}
		found = true
	}
	return found
}

// finishBlockedCall handles a thread whose system call has returned or was interrupted by a signal.
func finishBlockedCall(t *thread, status int) {
	onReturn := t.onReturn
	t.stopAtReturn, t.onReturn = false, nil
	switch {
	case status == callStop && onReturn != nil:
		_ = syscall.PtraceGetRegs(t.id, &t.regs)
		onReturn()
	case status != callStop && !t.stopRequested.Swap(false):
		t.signal = status & 0xff
	}
}

// recheckBlocked looks at a sealed run's blocked threads before the clock passes a whole second on its way to until,
// and reports whether one has returned. That means that the scheduler has missed the event that ended its wait. The run
// then goes on with a warning, where it would otherwise hang.
func (lc *lifecycle) recheckBlocked(until uint64) bool {
	if !lc.mode.sealed || until/1e9 == lc.clock.now()/1e9 || !lc.collectReturned() {
		return false
	}
	lc.warnings.add(warnMissed)
	return true
}
