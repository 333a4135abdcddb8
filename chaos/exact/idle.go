//go:build linux && amd64

package exact

import (
	"slices"
	"time"
)

// idlePeriod tracks a period in which only an external event can wake the program. The clock then follows real time.
type idlePeriod struct {
	// resumes is the value of progress.resumes during the period. Another value means that the period has ended.
	resumes uint64
	// realStart is the real time at which the period began. It is zero before the first period.
	realStart time.Time
	// virtualStart is the virtual time at which the period began.
	virtualStart uint64
	// nap is the length of the next real sleep. It doubles up to longestNap.
	nap time.Duration
}

const warnWaiting = "it waited for something outside, as another program, host, or its input"

const longestNap = 5 * time.Millisecond

// sleepInRealTime sleeps briefly in real time while the program waits for an external event, and advances the virtual
// clock by as much. first is the waiting thread with the earliest deadline, or nil; sleepInRealTime does not sleep past
// that deadline, and wakes the thread when it is reached.
func (sc *scheduler) sleepInRealTime(first *thread) {
	i := sc.idle
	if i.realStart.IsZero() || i.resumes != sc.progress.resumes {
		i.realStart = time.Now()
		i.virtualStart = sc.clock.now()
		i.nap = 10 * time.Microsecond
	}

	nap := i.nap
	if first != nil { // not past its deadline
		nap = min(nap, time.Duration(first.deadline-min(first.deadline, sc.clock.now())))
	}
	time.Sleep(nap)
	i.nap = min(2*i.nap, longestNap)
	sc.clock.advanceTo(i.virtualStart + uint64(time.Since(i.realStart)))
	i.resumes = sc.progress.resumes

	if first != nil && first.deadline <= sc.clock.now() {
		sc.queue.timeOut(first)
		return
	}

	// The wait has lasted for milliseconds. It raises a warning, unless it will be reported as a deadlock.
	if i.nap == longestNap {
		sc.wakeForSignals()
	}
	if i.nap == longestNap && (first != nil || !sc.hangs.detectsDeadlocks || sc.hangs.mayBeWoken()) {
		sc.warnings.add(warnWaiting)
	}

	// An external event may have made a descriptor ready.
	for _, t := range sc.queue.waiting {
		if t.polling {
			t.polledAt = sc.progress.resumes - 1 // make it poll again
		}
	}
}

// wakeForSignals wakes a thread if the program has pending signals, and detects whether the program was killed.
func (sc *scheduler) wakeForSignals() {
	root := sc.procs.root.threads[0]
	if sc.mode.untraced {
		if n := sc.light.receive(0); n != nil {
			sc.light.handleUnknownThread(n)
		}
		if id := sc.procs.root.id; readSignals(id, id).shared != 0 {
			_ = slices.ContainsFunc(slices.Clone(sc.queue.waiting), sc.signals.interruptWait)
		}
		return
	}

	// A blocked thread is left to collectReturned, which needs its stops.
	if !slices.Contains(sc.queue.blockedInCall, root) {
		if _, _, err := waitForStop(oneThread, root.id, withoutWaiting); err != nil {
			sc.lifecycle.threadExited(root)
			return
		}
	}
	sc.lifecycle.applySignals()
}
