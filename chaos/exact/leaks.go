//go:build linux && amd64

package exact

import (
	"errors"
	"slices"
	"syscall"
	"time"
)

// When all tests have passed, testing.M.Run calls runFuzzing, and prints PASS if that returns true. The leak check runs
// on the main goroutine in place of that call.

var errNoLeakCheck = errors.New("the check for leaks needs a test binary of Go 1.26 or 1.27, without -gcflags=all=-l")

// windDown lists the successive virtual sleeps after the last test, which give the remaining goroutines time to exit or
// to block.
var windDown = []time.Duration{time.Millisecond, 10 * time.Millisecond, 100 * time.Millisecond, time.Second}

// windDownCalls is the number of system calls after which the remaining sleeps of windDown are skipped. With goroutines
// that stay busy, each sleep costs ten times as much to simulate as the one before.
const windDownCalls = 2000

// lockWait is how long a goroutine must wait for a mutex to count as leaked although the mutex is still reachable,
// provided that no mutex wakes any waiter meanwhile. An idle worker may legitimately wait on a reachable channel
// forever, but not on a mutex.
const lockWait = time.Minute

// semreleaseFuncs are the functions through which package sync wakes a goroutine that waits for a lock.
var semreleaseFuncs = []string{"internal/sync.runtime_Semrelease", "sync.runtime_Semrelease"}

// leakCheck implements Options.Leaks: it fails a test binary whose goroutines are blocked for good after its last test.
type leakCheck struct {
	progress *progress
	tests    *testSeeder
	hang     *hangDetector

	// wanted is Options.Leaks.
	wanted bool
	// done is set once the check has run.
	done bool

	// site is the call of runFuzzing in testing.(*M).Run.
	site instruction
	// sleep is the program's time.Sleep.
	sleep function
	// calls is the value of progress.calls after the last test.
	calls int64
	// regs holds the main goroutine's registers at site.
	regs syscall.PtraceRegs
}

// prepareLeakCheck sets a breakpoint that starts the leak check after the last test. It returns errNoLeakCheck if the
// program lacks a function that the check needs.
func (l *leakCheck) prepareLeakCheck(p *process) error {
	in := l.hang.inspector
	if in == nil || in.pending == 0 {
		return errNoLeakCheck
	}

	var hasSite, hasSleep bool
	l.site, hasSite = p.functions().callSite("testing.(*M).Run", "testing.runFuzzing")
	l.sleep, hasSleep = p.functions().named("time.Sleep")
	if !hasSite || !hasSleep {
		return errNoLeakCheck
	}

	p.hookOnce(l.site.at, func(t *thread) {
		l.hang.checkingLeaks = true
		l.regs = t.regs
		l.calls = l.progress.calls
		l.tests.current = ""
		l.windDown(t, windDown)
	})
	return nil
}

// windDown makes the main goroutine sleep for each of sleeps in turn, and then checks the other goroutines for leaks.
// It stops sleeping early if none remain, or after windDownCalls system calls.
func (l *leakCheck) windDown(t *thread, sleeps []time.Duration) {
	in := l.hang.inspector
	if len(sleeps) == 0 || l.progress.calls-l.calls > windDownCalls {
		in.listLeaks(t, l.site, l.judgeLeaks)
		return
	}
	in.list(t, l.site, func(t *thread, all goroutines) {
		if len(all) == 0 {
			l.endLeakCheck(t, nil)
			return
		}
		t.callInstead(l.site, l.sleep, [4]uint64{uint64(sleeps[0])}, func(t *thread) { l.windDown(t, sleeps[1:]) })
	})
}

// judgeLeaks decides which of the goroutines that remain after leak detection are leaked. If the collector found none
// but some wait for a mutex, it checks those again after lockWait.
func (l *leakCheck) judgeLeaks(t *thread, all goroutines) {
	waiters := all.where(goroutine.waitsForLock)
	if leaked := all.where(goroutine.leaked); len(leaked) > 0 || len(waiters) == 0 {
		l.endLeakCheck(t, leaked)
		return
	}

	// If any lock is handed over during the sleep, the waiters may just be slow, and are not reported.
	for _, name := range semreleaseFuncs {
		if f, found := t.proc.functions().named(name); found {
			t.proc.hookOnce(f.entry, func(*thread) { waiters = nil })
		}
	}

	t.callInstead(l.site, l.sleep, [4]uint64{uint64(lockWait)}, func(t *thread) {
		l.hang.inspector.listLeaks(t, l.site, func(t *thread, all goroutines) {
			l.endLeakCheck(t, all.where(func(g goroutine) bool {
				waited := slices.ContainsFunc(waiters, func(w goroutine) bool { return w.id == g.id })
				return g.leaked() || waited && g.waitsForLock()
			}))
		})
	})
}

// endLeakCheck resumes testing.(*M).Run, which the leak check stopped at its call of runFuzzing. If leaked is empty,
// the call proceeds. Otherwise endLeakCheck records a Leak and makes the call return false, so the tests fail.
func (l *leakCheck) endLeakCheck(t *thread, leaked goroutines) {
	l.hang.checkingLeaks = false
	l.done = true
	if len(leaked) > 0 {
		l.hang.recordFinding(Leak, leaked)
		t.skipCall(l.site, 0)
		return
	}

	// The injected calls have overwritten the arguments of runFuzzing. The saved values are still valid: none points
	// into the stack, which may have moved.
	r, was := &t.regs, &l.regs
	r.Rax = was.Rax
	r.Rbx = was.Rbx
	r.Rcx = was.Rcx
	r.Rdi = was.Rdi
	r.Rsi = was.Rsi
}
