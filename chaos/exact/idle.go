//go:build linux && amd64

package exact

import (
	"slices"
	"time"
)

// idlePeriod tracks a period in which only an external event can wake the program. The clock then follows real time.
type idlePeriod struct {
	resumes      uint64    // scheduler.moves when the period began
	realStart    time.Time // real time at which the period began; zero for none
	virtualStart uint64    // virtual time at which the period began
	nap          time.Duration
}

const warnWaiting = "it waited for something outside, as another program, host, or its input"

const longestNap = 5 * time.Millisecond

// sleepInRealTime sleeps briefly in real time while the program waits for an external event, and advances the virtual clock by as
// much. first is the waiting thread with the earliest deadline, or nil; rest does not sleep past that deadline, and
// wakes the thread when it is reached.
func (sc *scheduler) sleepInRealTime(first *thread) {
	i := sc.idle
	if i.realStart.IsZero() || i.resumes != sc.progress.resumes {
		i.realStart, i.virtualStart, i.nap = time.Now(), sc.clock.now(), 10*time.Microsecond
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
	if i.nap == longestNap {
		sc.wakeForSignals()
	}
	if i.nap == longestNap && (first != nil || !sc.hangs.detectsDeadlocks || sc.hangs.mayBeWoken()) {
		sc.warnings.add(warnWaiting)
	}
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
	if !slices.Contains(sc.queue.blockedInCall, root) { // settle handles blocked threads, and needs their stops
		if _, _, err := waitForStop(oneThread, root.id, withoutWaiting); err != nil {
			sc.lifecycle.threadExited(root)
			return
		}
	}
	sc.lifecycle.applySignals()
}
