package record

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native/record/tap"
	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild/stdlib"
)

// A seed repeats a run only if the recording is the same each time. So a test first runs controlled: with a fixed
// clock, fixed random numbers and a fixed map order. This file runs tests that way, and detects recordings that may
// still vary.

// repeatTime bounds the time for which the tests of a package run a second time.
const repeatTime = 2 * time.Second

// runRepeatably is like runTest, but runs the test controlled where the binary allows it. If that may have made the
// test fail, it runs the test again with the real sources, and takes the second run if that passes or makes more calls.
func (s *testSource) runRepeatably(ctx context.Context, name string, a *budget) (outcome, error) {
	runReal := func() (outcome, error) {
		o, err := s.runTest(ctx, name, a)
		o.mayVary = true
		return o, err
	}
	if !s.isControlled {
		return runReal()
	}

	controlled, err := s.runControlled(ctx, name, a)
	if err != nil || !controlled.mayNeedRealSources() {
		return controlled, err
	}

	// The first run must not cost other tests their time. It has occupied one of the concurrent slots.
	a.extension.Add(int64(controlled.elapsed / concurrency))
	second, err := runReal()
	if err != nil || second.problem == "" || len(second.allCalls()) > len(controlled.allCalls()) {
		return second, err
	}

	// If the two runs differ, the real one may get further next time, and be chosen.
	controlled.mayVary = controlled.mayVary || !controlled.hasCallsOf(second)
	return controlled, nil
}

// mayNeedRealSources reports whether a controlled run may have failed because it was controlled, for example if the
// test needs today's date. A test that hangs for that reason keeps reading the clock, which the patched runtime reports
// as varying.
func (o *outcome) mayNeedRealSources() bool { return o.hasFailed || (o.wasKilled && o.mayVary) }

// runControlled is runTest with a fixed clock, fixed random numbers and a fixed map order.
func (s *testSource) runControlled(ctx context.Context, name string, a *budget) (outcome, error) {
	controlled := *s
	controlled.process.Env = []string{stdlib.RecordedTestVariable + "=" + name}

	began := time.Now()
	o, err := controlled.runTest(ctx, name, a)
	o.elapsed = time.Since(began)
	return o, err
}

// mayVary reports whether the scheduler or real time may have affected the calls of the process.
func (p process) mayVary() bool {
	return len(p.Files[tap.ConcurrentFile]) > 0 || bytes.Contains(p.output, []byte(stdlib.VariesLine))
}

// noteVariation sets Recording.MayVary if the tests of one package may make other calls next time.
func (r *recorder) noteVariation(ctx context.Context, s *testSource, outcomes []outcome) (err error) {
	if r.isFSM {
		r.MayVary = true
		return nil
	}

	// Ignore the tests without calls: most packages also test other code. But a test that was killed may get as far as
	// a call next time.
	outcomes = slices.DeleteFunc(outcomes, func(o outcome) bool { return !o.wasKilled && len(o.allCalls()) == 0 })
	mayVary := func(o outcome) bool { return o.mayVary || o.wasKilled }
	r.MayVary = r.MayVary || r.Unstarted > 0 || slices.ContainsFunc(outcomes, mayVary)
	if r.repeats && !r.MayVary {
		r.MayVary, err = s.repeatQuickest(ctx, outcomes)
	}
	return err
}

// repeatQuickest runs tests again for about repeatTime, and reports whether one makes other calls. That finds the
// sources which the runtime does not report, such as a temporary folder's name, an address or a select statement.
func (s *testSource) repeatQuickest(ctx context.Context, outcomes []outcome) (differs bool, _ error) {
	slices.SortFunc(outcomes, func(a, b outcome) int { return cmp.Compare(a.elapsed, b.elapsed) })

	end := time.Now().Add(repeatTime)
	for _, first := range outcomes {
		if first.elapsed > time.Until(end) {
			break
		}
		second, err := s.runControlled(ctx, first.name, &budget{deadline: time.Now().Add(maxTestingTime)})
		if err != nil || second.mayVary || !second.hasCallsOf(first) {
			return true, err
		}
	}
	return false, nil
}

func (o *outcome) allCalls() []wire.Call { return slices.Concat(o.calls()...) }

// hasCallsOf reports whether two runs of a test have made the same calls, with the same success.
func (o *outcome) hasCallsOf(other outcome) bool {
	return slices.EqualFunc(o.allCalls(), other.allCalls(), func(a, b wire.Call) bool {
		return a.Method == b.Method && bytes.Equal(a.Arg, b.Arg) && a.Instance == b.Instance && a.Failed == b.Failed
	})
}
