package record

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
)

// attempt describes one run of a server's test. inCopy is as in native.Process.
type attempt struct {
	name    string
	inCopy  bool
	timeout time.Duration
}

func (s testSource) runAttempt(ctx context.Context, at attempt, a *allowance) (outcome, error) {
	s.process.Timeout = at.timeout
	if at.inCopy {
		s.process.InCopy = true
		s.build.Binary = cmp.Or(s.withSetup, s.build.Binary)
	}
	o, err := s.runTest(ctx, at.name, a)

	mayLackSetup := s.withSetup != "" && (o.problem != "" || logBytes(o.logs) == 0)
	o.needsCopy = !at.inCopy && (o.needsCopy || mayLackSetup)
	o.collided = o.problem != "" && bytes.Contains(o.output, []byte(syscall.EADDRINUSE.Error()))
	return o, err
}

// suiteRun holds the state of one recording.
type suiteRun struct {
	*Suite
	Options
	// kept does not change while tests run.
	kept      *kept
	began     time.Time
	allowance *allowance
	// grace is the part of the allowance that makes up for the CPU time of a concurrent search, or 0 without one. Late
	// tests do not get it: they did not fit into the time before either.
	grace time.Duration

	mu       sync.Mutex
	outcomes map[string]outcome
}

func (s *Suite) newRun(k *kept, o Options, grace time.Duration) *suiteRun {
	o.Jobs = max(o.Jobs, 1)
	return &suiteRun{Suite: s, Options: o, kept: k, began: time.Now(), grace: grace, allowance: &allowance{},
		outcomes: map[string]outcome{}}
}

// resume takes over the tests that have passed in an unfinished recording, with their share of the limits.
func (r *suiteRun) resume() {
	for name, t := range r.kept.Tests {
		if t.Status == due && t.Problem == "" {
			r.outcomes[name] = outcome{logs: t.Logs, elapsed: t.Elapsed}
			r.allowance.read.Add(logBytes(t.Logs))
			r.began = r.began.Add(-t.Elapsed / time.Duration(r.Jobs))
		}
	}
}

// record runs the tests that have no outcome, and saves the recording, also after an error.
func (r *suiteRun) record(ctx context.Context) error {
	defer r.save(r.kept)
	err := r.runRounds(ctx, r.filter(r.names, func(_ string, o outcome) bool { return o.logs == nil }))

	lostPort := func(name string, o outcome) bool { return o.collided && r.grace > 0 && !r.kept.Tests[name].Collided }
	if err == nil && len(r.filter(r.names, lostPort)) > 0 {
		err = ErrPortInUse
	}
	if err == nil {
		r.complete()
		return nil
	}

	r.kept.IsComplete = false
	for name, o := range r.outcomes {
		if o.problem == "" && !o.needsCopy { // the others may have missed their second run
			r.kept.set(name, due, o)
		}
	}
	return err
}

// complete makes the tests that have run the due ones.
func (r *suiteRun) complete() {
	hasEntries, hasProblems := false, false
	for _, name := range r.names {
		o, ran := r.outcomes[name]
		hasEntries = hasEntries || logBytes(o.logs) > 0
		hasProblems = hasProblems || !ran || o.problem != "" || o.elapsed > serverTestTime

		t := r.kept.Tests[name]
		t.IsLate = !ran || t.IsLate && o.problem != "" // a bug may fail all tests at once
		if t.Status == due {
			t.Status = extra
		}
		r.kept.Tests[name] = t
		if ran {
			r.kept.set(name, due, o)
		}
	}

	// If tests have failed and none has entries, the cause may be gone next time, as when a port was in use.
	failed := r.filter(r.names, func(_ string, o outcome) bool { return o.problem != "" })
	r.kept.IsComplete = hasEntries || len(failed) == 0

	isUnaffected := r.grace == 0 || !hasProblems && time.Since(r.began) <= packageTime
	r.kept.IsCold = r.kept.IsComplete && isUnaffected
}

// mayBeDisturbed reports whether a concurrent search could be the cause if the test fails.
func (r *suiteRun) mayBeDisturbed(name string) bool {
	return r.grace > 0 && r.kept.Tests[name].Problem == ""
}

func (r *suiteRun) filter(names []string, keep func(string, outcome) bool) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !keep(name, r.outcomes[name]) })
}

// runRounds runs tests in the package's directory, and then those that want to write there in a copy. A copy takes
// time and is not exact, so the other tests neither get one nor wait for one.
func (r *suiteRun) runRounds(ctx context.Context, names []string) error {
	r.allowance.until = r.began.Add(packageTime + r.grace)
	for _, inCopy := range []bool{false, true} {
		if err := r.runAll(ctx, names, r.Jobs, inCopy); err != nil {
			return err
		}

		// Tests that listen on one fixed port fail each other, and a search may make one miss a deadline. Those get a
		// second run, one at a time.
		again := r.filter(names, func(name string, o outcome) bool {
			isNewFailure := o.problem != "" && !o.needsCopy && r.mayBeDisturbed(name)
			return isNewFailure || o.collided && r.Jobs > 1
		})
		r.allowance.until = r.allowance.until.Add(serverTestTime)
		if err := r.runAll(ctx, again, 1, inCopy); err != nil {
			return err
		}
		names = r.filter(names, func(_ string, o outcome) bool { return o.needsCopy })
	}

	// A test that still needs its copy counts as left out, and so gets its turn later.
	maps.DeleteFunc(r.outcomes, func(_ string, o outcome) bool { return o.needsCopy && logBytes(o.logs) == 0 })
	return nil
}

func (r *suiteRun) runAll(ctx context.Context, names []string, jobs int, inCopy bool) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(jobs)
	for _, name := range names {
		group.Go(func() error {
			isTooLate := r.kept.Tests[name].IsLate && time.Until(r.allowance.until) < r.grace
			if isTooLate || r.allowance.isSpent() || ctx.Err() != nil {
				return context.Cause(ctx)
			}

			at := attempt{name: name, inCopy: inCopy, timeout: serverTestTime}
			if r.mayBeDisturbed(name) {
				at.timeout += min(r.kept.Tests[name].Elapsed, serverTestTime)
			}
			began := time.Now()
			o, err := r.run(ctx, at, r.allowance)
			if err == nil {
				o.elapsed = time.Since(began)
				r.finish(name, o)
			}
			return err
		})
	}
	return group.Wait()
}

func (r *suiteRun) finish(name string, o outcome) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.Output != nil {
		_, _ = r.Output.Write(o.output) // it is only for people
	}
	o.output = nil // that of all tests could fill the memory

	if o.problem != "" || logBytes(o.logs) == 0 { // an earlier run may have come further
		o.logs = append(o.logs, r.outcomes[name].logs...)
	}
	r.outcomes[name] = o
	if r.Progress != nil {
		r.Progress(len(r.outcomes), len(r.names))
	}
}
