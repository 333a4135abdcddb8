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

// hangs is the state of hang detection.
type hangs struct {
	detects    bool       // deadlock detection is on (Options.Deadlocks)
	inspector  *inspector // lists the program's goroutines; nil if that is not possible
	inspecting bool
	finding    *Finding
	limit      time.Time // in real time; zero for none
	quit       bool      // SIGQUIT was sent

	calls  int64  // scheduler.calls when the current test began
	from   uint64 // the virtual time when the current test began
	checks int    // number of leak checks since the current test began
}

// grace is the real time that a program gets to list its goroutines before it is ended by force.
const grace = 5 * time.Second

// find records a Finding of the given kind for the current test, with the stacks of the goroutines in all.
func (sc *scheduler) find(kind FindingKind, all goroutines) {
	sc.hang.finding = &Finding{Kind: kind, Test: sc.tests.current, Goroutines: all.String()}
}

// abort begins to end the run with a finding. It lists the goroutines and then kills the program, or calls quit if they
// cannot be listed.
func (sc *scheduler) abort(kind FindingKind) {
	h := &sc.hang
	sc.find(kind, nil)
	h.limit = time.Now().Add(grace)
	if h.inspector == nil || h.inspecting || sc.leaks.checking {
		sc.quit()
		return
	}
	sc.inspect(false, func(all goroutines) {
		sc.find(kind, all)
		sc.kill()
	})
	if t := sc.holder; t != nil && t.idles() {
		sc.interrupt(t) // it may spin
	}
}

// quit sends a Go program SIGQUIT, so that it prints its goroutines and exits. It kills the program instead if that is
// not a Go program, or has already been sent SIGQUIT.
func (sc *scheduler) quit() {
	h := &sc.hang
	if h.quit || !sc.root.isGo {
		sc.kill()
		return
	}
	h.quit, h.limit = true, time.Now().Add(grace)
	_ = syscall.Kill(sc.root.id, syscall.SIGQUIT)
	sc.signalled()
}

func (sc *scheduler) kill() {
	_ = syscall.Kill(sc.root.id, syscall.SIGKILL)
	sc.signalled()
}

// enforceLimit ends the run once Options.Limit has passed, and escalates if the program does not end within grace. It
// is called between any two scheduler events.
func (sc *scheduler) enforceLimit() {
	switch h := &sc.hang; {
	case h.limit.IsZero() || time.Now().Before(h.limit):
	case h.finding == nil:
		sc.abort(Unfinished)
	default:
		sc.quit()
	}
}

// checkDeadlock is called when no thread can run and none has a deadline. Once the program has been idle for a while
// and nothing outside can wake it, checkDeadlock ends the run with a Deadlock and returns true.
func (sc *scheduler) checkDeadlock() bool {
	const retransmission = 1500 * time.Millisecond // TCP may still deliver something, by the real clock
	i := &sc.idle
	if !sc.hang.detects || sc.hang.finding != nil || i.began.IsZero() || i.moves != sc.moves || i.nap < longestNap {
		return false
	}
	connected := slices.ContainsFunc(sc.processes, func(p *process) bool { return p.isConnected() })
	if connected && time.Since(i.began) < retransmission || sc.mayBeWoken() {
		return false
	}
	sc.abort(Deadlock)
	return true
}

// mayBeStuck reports whether the current test has run for so long that it should be checked for a deadlock. It goes by
// system calls and virtual time, not real time, so the checks are deterministic.
func (sc *scheduler) mayBeStuck() bool {
	const fewCalls, manyCalls = 1 << 11, 1 << 15
	h := &sc.hang
	if !h.detects || h.inspector == nil || h.inspector.pending == 0 || h.inspecting || h.finding != nil ||
		sc.tests.current == "" {
		return false
	}
	calls := (sc.calls - h.calls) >> (2 * h.checks)
	return calls >= manyCalls || calls >= fewCalls && time.Duration(sc.clock.now()-h.from) >= 10*time.Second
}

// checkStuck is called before the scheduler picks the next thread. If mayBeStuck says so, it runs Go's leak detection,
// and ends the run with a Deadlock if a test's goroutine can never wake.
func (sc *scheduler) checkStuck() {
	if !sc.mayBeStuck() {
		return
	}
	sc.hang.checks++
	sc.inspect(true, func(all goroutines) {
		if len(all.where(goroutine.leaked).where(goroutine.runsTest)) > 0 {
			sc.find(Deadlock, all)
			sc.kill()
		}
	})
}
