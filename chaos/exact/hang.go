//go:build linux && amd64

package exact

import (
	"slices"
	"syscall"
	"time"
)

// A run that does not end gets one of three findings:
//
//   - No thread can run, none has a deadline, and nothing outside the run can wake one: a deadlock.
//   - Timers keep the program busy, but the collector finds that the goroutine of a test is leaked: a deadlock.
//   - Options.Limit has passed: unfinished.

// hangDetector ends a run that is deadlocked or has reached its time limit, and lists its goroutines for the Finding.
type hangDetector struct {
	clock     *clock
	procs     *processTable
	progress  *progress
	orders    *orders
	idle      *idlePeriod
	queue     *runQueue
	sysmon    *sysmonDriver
	external  *externalWaits
	network   *network
	lifecycle *lifecycle
	tests     *testSeeder

	// detectsDeadlocks is Options.Deadlocks.
	detectsDeadlocks bool
	// inspector lists the program's goroutines. It is nil if that is not needed or not possible.
	inspector *inspector
	// inspecting is set from a call of inspect until its list is complete.
	inspecting bool
	// finding is the result of Run.Finding.
	finding *Finding
	// limit is the real time at which enforceLimit next acts. Zero means never.
	limit time.Time
	// quitSent is set once the program was sent SIGQUIT.
	quitSent bool
	// checkingLeaks is set while leakCheck is using the inspector.
	checkingLeaks bool
}

// grace is the real time that a program gets to list its goroutines before it is ended by force.
const grace = 5 * time.Second

// recordFinding records a Finding of the given kind for the current test, with the stacks of the goroutines in all.
func (h *hangDetector) recordFinding(kind FindingKind, all goroutines) {
	h.finding = &Finding{Kind: kind, Test: h.tests.current, Goroutines: all.String()}
}

// abort begins to end the run with a finding. It lists the goroutines and then kills the program, or calls quit if they
// cannot be listed.
func (h *hangDetector) abort(kind FindingKind) {
	h.recordFinding(kind, nil)
	h.limit = time.Now().Add(grace)
	if h.inspector == nil || h.inspecting || h.checkingLeaks {
		h.quit()
		return
	}

	h.inspect(false, func(all goroutines) {
		h.recordFinding(kind, all)
		h.kill()
	})
	if t := h.queue.current; t != nil && t.preemptible() {
		h.sysmon.preempt(t) // a spinning goroutine would keep the listing from running
	}
}

// quit sends a Go program SIGQUIT, so that it prints its goroutines and exits. It kills the program instead if that is
// not a Go program, or has already been sent SIGQUIT.
func (h *hangDetector) quit() {
	if h.quitSent || !h.procs.root.isGo {
		h.kill()
		return
	}
	h.quitSent = true
	h.limit = time.Now().Add(grace)
	_ = syscall.Kill(h.procs.root.id, syscall.SIGQUIT)
	h.lifecycle.applySignals()
}

func (h *hangDetector) kill() {
	_ = syscall.Kill(h.procs.root.id, syscall.SIGKILL)
	h.lifecycle.applySignals()
}

// enforceLimit ends the run once Options.Limit has passed, and escalates if the program does not end within grace. It
// is called between any two scheduler events.
func (h *hangDetector) enforceLimit() {
	switch {
	case h.limit.IsZero() || time.Now().Before(h.limit):
	case h.finding == nil:
		h.abort(Unfinished)
	default:
		h.quit()
	}
}

// checkDeadlock is called when no thread can run and none has a deadline. Once the program has been idle for a while
// and nothing outside can wake it, checkDeadlock ends the run with a Deadlock and returns true.
func (h *hangDetector) checkDeadlock() bool {
	const retransmission = 1500 * time.Millisecond // TCP may still deliver something, by the real clock
	i := h.idle
	longIdle := !i.realStart.IsZero() && i.resumes == h.progress.resumes && i.nap >= longestNap
	if !h.detectsDeadlocks || h.finding != nil || !longIdle {
		return false
	}

	connected := slices.ContainsFunc(h.procs.all, func(p *process) bool { return p.isConnected() })
	if (connected && time.Since(i.realStart) < retransmission) || h.mayBeWoken() {
		return false
	}
	h.abort(Deadlock)
	return true
}

// mayBeStuck reports whether the current test has run for so long that it should be checked for a deadlock. It goes by
// system calls and virtual time, not real time, so the checks are deterministic.
func (h *hangDetector) mayBeStuck() bool {
	const fewCalls, manyCalls = 1 << 11, 1 << 15
	if !h.detectsDeadlocks || h.inspector == nil || h.inspector.pending == 0 || h.inspecting || h.finding != nil ||
		h.tests.current == "" {
		return false
	}

	// Each check costs a garbage collection, so the next one needs four times as many calls.
	calls := (h.progress.calls - h.tests.startCalls) >> (2 * h.tests.stuckChecks)
	return calls >= manyCalls || (calls >= fewCalls && time.Duration(h.clock.now()-h.tests.startTime) >= 10*time.Second)
}

// checkStuck is called before the scheduler picks the next thread. If mayBeStuck says so, it runs Go's leak detection,
// and ends the run with a Deadlock if a test's goroutine can never wake.
func (h *hangDetector) checkStuck() {
	if !h.mayBeStuck() {
		return
	}
	h.tests.stuckChecks++
	h.inspect(true, func(all goroutines) {
		if len(all.where(goroutine.leaked).where(goroutine.runsTest)) > 0 {
			h.recordFinding(Deadlock, all)
			h.kill()
		}
	})
}

// mayBeWoken reports whether an event outside the run could end some thread's wait, in which case the run is not
// deadlocked. Signals and incoming connections count as such events, except while a test is running, since tests are
// assumed not to wait for them.
func (h *hangDetector) mayBeWoken() bool {
	if h.external.followsRealTime() {
		return true
	}
	if h.tests.current == "" && ((h.network.listens && !h.network.private) || h.awaitsSignals()) {
		return true
	}

	for _, t := range slices.Concat(h.queue.blockedInCall, h.queue.waiting) {
		fds, known := t.awaitedDescriptors()
		external := func(fd uint64) bool { return h.external.leadsOutside(t.proc.descriptor(fd)) }
		if !known || slices.ContainsFunc(fds, external) {
			return true
		}
	}
	return false
}

// awaitsSignals reports whether the root process may be waiting for a signal. For a Go program, it checks whether a
// thread has os/signal.signal_recv on its stack. For any other program it returns true.
func (h *hangDetector) awaitsSignals() bool {
	const deepest = 8
	p := h.procs.root
	table := p.functions()
	if table == nil {
		return true
	}

	// Each frame holds the previous frame pointer, and then the return address.
	for _, t := range p.threads {
		for frame, depth := t.regs.Rbp, 0; frame != 0 && depth < deepest; frame, depth = p.word(frame), depth+1 {
			if table.nameAt(p.word(frame+8)) == "os/signal.signal_recv" {
				return true
			}
		}
	}
	return false
}
