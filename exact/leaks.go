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

var errNoLeakCheck = errors.New("the check for leaks needs a test binary of Go 1.26, without -gcflags=all=-l")

// windDown is the virtual time that goroutines get after the last test, to end or to block.
var windDown = []time.Duration{time.Millisecond, 10 * time.Millisecond, 100 * time.Millisecond, time.Second}

// windDownCalls ends that time early for goroutines that stay busy, since each step costs ten times the last.
const windDownCalls = 2000

// lockWait is how long a goroutine must wait for a reachable lock, while no lock is handed to a waiter, to count as
// leaked. An idle worker may wait on a reachable channel for ever, but not on a lock.
const lockWait = time.Minute

// handovers are the functions through which package sync wakes a goroutine that waits for a lock.
var handovers = []string{"internal/sync.runtime_Semrelease", "sync.runtime_Semrelease"}

// leakCheck is the state of Options.Leaks.
type leakCheck struct {
	wanted, checking, done bool

	site  instruction
	sleep function
	calls int64              // scheduler.calls after the last test
	regs  syscall.PtraceRegs // at the site
}

// prepareLeakCheck hooks the end of the tests.
func (sc *scheduler) prepareLeakCheck(p *process) error {
	l, in := &sc.leaks, sc.hang.inspector
	if in == nil || in.pending == 0 {
		return errNoLeakCheck
	}
	var calls, sleeps bool
	l.site, calls = p.functions().callSite("testing.(*M).Run", "testing.runFuzzing")
	l.sleep, sleeps = p.functions().named("time.Sleep")
	if !calls || !sleeps {
		return errNoLeakCheck
	}
	p.hookOnce(l.site.at, func(t *thread) {
		l.checking, l.regs, l.calls, sc.tests.current = true, t.regs, sc.calls, ""
		sc.windDown(t, windDown)
	})
	return nil
}

// windDown lets the main goroutine sleep while there are others.
func (sc *scheduler) windDown(t *thread, sleeps []time.Duration) {
	l, in := &sc.leaks, sc.hang.inspector
	if len(sleeps) == 0 || sc.calls-l.calls > windDownCalls {
		in.listLeaks(t, l.site, sc.judgeLeaks)
		return
	}
	in.list(t, l.site, func(t *thread, all goroutines) {
		if len(all) == 0 {
			sc.endLeakCheck(t, nil)
			return
		}
		t.callInstead(l.site, l.sleep, [4]uint64{uint64(sleeps[0])}, func(t *thread) { sc.windDown(t, sleeps[1:]) })
	})
}

// judgeLeaks handles the goroutines that remain after the collection.
func (sc *scheduler) judgeLeaks(t *thread, all goroutines) {
	l, waiters := &sc.leaks, all.where(goroutine.waitsForLock)
	if leaked := all.where(goroutine.leaked); len(leaked) > 0 || len(waiters) == 0 {
		sc.endLeakCheck(t, leaked)
		return
	}
	for _, name := range handovers {
		if f, found := t.of.functions().named(name); found {
			t.of.hookOnce(f.entry, func(*thread) { waiters = nil })
		}
	}
	t.callInstead(l.site, l.sleep, [4]uint64{uint64(lockWait)}, func(t *thread) {
		sc.hang.inspector.listLeaks(t, l.site, func(t *thread, all goroutines) {
			sc.endLeakCheck(t, all.where(func(g goroutine) bool {
				waited := slices.ContainsFunc(waiters, func(w goroutine) bool { return w.id == g.id })
				return g.leaked() || waited && g.waitsForLock()
			}))
		})
	})
}

// endLeakCheck makes the tests fail if goroutines have leaked, and otherwise lets the original call proceed.
func (sc *scheduler) endLeakCheck(t *thread, leaked goroutines) {
	l := &sc.leaks
	l.checking, l.done = false, true
	if len(leaked) > 0 {
		sc.find(Leak, leaked)
		t.skipCall(l.site, 0)
		return
	}
	r, was := &t.regs, &l.regs // none of the arguments points into the stack, which may have moved
	r.Rax, r.Rbx, r.Rcx, r.Rdi, r.Rsi = was.Rax, was.Rbx, was.Rcx, was.Rdi, was.Rsi
}
