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

// This file runs the tests of a Suite. It gives a second run to tests that may have failed because of each other, of
// the sandbox or of a concurrent search.

// attempt describes one run of a server's test.
type attempt struct {
	name string
	// inCopy is native.Process.InCopy.
	inCopy  bool
	timeout time.Duration
}

// runAttempt runs one test. Its receiver is a copy, so the changes of s apply only to this run.
func (s testSource) runAttempt(ctx context.Context, at attempt, a *budget) (outcome, error) {
	s.process.Timeout = at.timeout
	if at.inCopy {
		s.process.InCopy = true
		s.build.Binary = cmp.Or(s.binaryWithSetup, s.build.Binary)
	}
	o, err := s.runTest(ctx, at.name, a)

	// A test may have failed, or skipped itself, because its setup was removed. In a copy it runs with the setup.
	mayLackSetup := s.binaryWithSetup != "" && (o.problem != "" || logBytes(o.logs) == 0)
	o.needsCopy = !at.inCopy && (o.needsCopy || mayLackSetup)
	o.portInUse = o.problem != "" && bytes.Contains(o.output, []byte(syscall.EADDRINUSE.Error()))
	return o, err
}

// suiteRun holds the state of one recording of a Suite.
type suiteRun struct {
	*Suite
	Options
	// cached is the recording to update. It does not change while tests run.
	cached *cachedRecording
	// began is the time from which the limits count. resume moves it back.
	began  time.Time
	budget *budget
	// grace is extra time in the budget, which makes up for the CPU time of a concurrent search. It is 0 without a
	// search. Late tests do not get it, since they did not fit into the limits before either.
	grace time.Duration

	mu sync.Mutex
	// outcomes has the latest outcome of each test that has run. It is guarded by mu while tests run.
	outcomes map[string]outcome
}

func (s *Suite) newRun(k *cachedRecording, o Options, grace time.Duration) *suiteRun {
	o.Jobs = max(o.Jobs, 1)
	return &suiteRun{Suite: s, Options: o, cached: k, began: time.Now(), grace: grace, budget: &budget{},
		outcomes: map[string]outcome{}}
}

// resume takes over the tests that have passed in an unfinished recording, and charges their time and logs to the
// budget.
func (r *suiteRun) resume() {
	for name, t := range r.cached.Tests {
		if t.Status == statusInLimits && t.Problem == "" {
			r.outcomes[name] = outcome{logs: t.Logs, elapsed: t.Elapsed}
			r.budget.bytesRead.Add(logBytes(t.Logs))
			r.began = r.began.Add(-t.Elapsed / time.Duration(r.Jobs))
		}
	}
}

// record runs the tests that have no outcome yet, and saves the recording, even after an error.
func (r *suiteRun) record(ctx context.Context) error {
	defer r.save(r.cached)
	err := r.runWithRetries(ctx, r.filter(r.names, func(_ string, o outcome) bool { return o.logs == nil }))

	// The search is to blame for a port in use only if the test did not have that problem in its last run.
	lostPort := func(name string, o outcome) bool {
		return o.portInUse && r.grace > 0 && !r.cached.Tests[name].Collided
	}
	if err == nil && len(r.filter(r.names, lostPort)) > 0 {
		err = ErrPortInUse
	}
	if err == nil {
		r.complete()
		return nil
	}

	// Keep the tests that have passed, for resume.
	r.cached.IsComplete = false
	for name, o := range r.outcomes {
		if o.problem == "" && !o.needsCopy { // the others may have missed their second run
			r.cached.set(name, statusInLimits, o)
		}
	}
	return err
}

// complete updates the cached recording after all tests have had their chance. Exactly the tests that have run now get
// statusInLimits.
func (r *suiteRun) complete() {
	hasEntries, hasProblems := false, false
	for _, name := range r.names {
		o, ran := r.outcomes[name]
		hasEntries = hasEntries || logBytes(o.logs) > 0
		hasProblems = hasProblems || !ran || o.problem != "" || o.elapsed > serverTestTimeout

		// A late test that has run but failed stays late: a bug may fail all tests at once, so that they seem to fit.
		t := r.cached.Tests[name]
		t.IsLate = !ran || (t.IsLate && o.problem != "")
		if t.Status == statusInLimits {
			t.Status = statusBeyondLimits
		}
		r.cached.Tests[name] = t
		if ran {
			r.cached.set(name, statusInLimits, o)
		}
	}

	// If tests have failed and none has entries, record again next time. The cause may be gone by then, as when a port
	// was in use.
	failed := r.filter(r.names, func(_ string, o outcome) bool { return o.problem != "" })
	r.cached.IsComplete = hasEntries || len(failed) == 0

	// Despite a concurrent search, the recording equals a cold one if all tests have passed without the extra time.
	isUnaffected := r.grace == 0 || (!hasProblems && time.Since(r.began) <= maxTestingTime)
	r.cached.IsCold = r.cached.IsComplete && isUnaffected
}

// searchMayDisturb reports whether a failure of the test could be due to a concurrent search: there is one, and the
// test had no problem in its last run.
func (r *suiteRun) searchMayDisturb(name string) bool {
	return r.grace > 0 && r.cached.Tests[name].Problem == ""
}

// filter returns the names for which keep returns true. keep gets the zero outcome for a test that has not run.
func (r *suiteRun) filter(names []string, keep func(string, outcome) bool) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !keep(name, r.outcomes[name]) })
}

// runWithRetries runs the tests in the package's directory, and then the tests that need to write there in a copy. A
// copy takes time and is not exact, so the other tests neither get one nor wait for one.
func (r *suiteRun) runWithRetries(ctx context.Context, names []string) error {
	r.budget.deadline = r.began.Add(maxTestingTime + r.grace)
	for _, inCopy := range []bool{false, true} {
		if err := r.runAll(ctx, names, r.Jobs, inCopy); err != nil {
			return err
		}

		// Tests that listen on one fixed port fail each other, and a search may make one miss a deadline. Those get a
		// second run, one at a time.
		again := r.filter(names, func(name string, o outcome) bool {
			isNewFailure := o.problem != "" && !o.needsCopy && r.searchMayDisturb(name)
			return isNewFailure || (o.portInUse && r.Jobs > 1)
		})
		r.budget.deadline = r.budget.deadline.Add(serverTestTimeout)
		if err := r.runAll(ctx, again, 1, inCopy); err != nil {
			return err
		}
		names = r.filter(names, func(_ string, o outcome) bool { return o.needsCopy })
	}

	// A test that still needs its copy counts as left out, and so gets its turn later.
	maps.DeleteFunc(r.outcomes, func(_ string, o outcome) bool { return o.needsCopy && logBytes(o.logs) == 0 })
	return nil
}

// runAll runs the tests, jobs at a time, and skips those for which the budget is exhausted.
func (r *suiteRun) runAll(ctx context.Context, names []string, jobs int, inCopy bool) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(jobs)
	for _, name := range names {
		group.Go(func() error {
			isTooLate := r.cached.Tests[name].IsLate && time.Until(r.budget.deadline) < r.grace
			if isTooLate || r.budget.isExhausted() || ctx.Err() != nil {
				return context.Cause(ctx)
			}

			// A concurrent search slows the test down, so it may take its previous time on top.
			at := attempt{name: name, inCopy: inCopy, timeout: serverTestTimeout}
			if r.searchMayDisturb(name) {
				at.timeout += min(r.cached.Tests[name].Elapsed, serverTestTimeout)
			}
			began := time.Now()
			o, err := r.run(ctx, at, r.budget)
			if err == nil {
				o.elapsed = time.Since(began)
				r.finish(name, o)
			}
			return err
		})
	}
	return group.Wait()
}

// finish records the outcome of a test, and reports it.
func (r *suiteRun) finish(name string, o outcome) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.Output != nil {
		_, _ = r.Output.Write(o.output) // an error is ignored: the output is only for debugging
	}
	o.output = nil // the output of all tests could fill the memory

	if o.problem != "" || logBytes(o.logs) == 0 { // an earlier run may have come further
		o.logs = append(o.logs, r.outcomes[name].logs...)
	}
	r.outcomes[name] = o
	if r.Progress != nil {
		r.Progress(len(r.outcomes), len(r.names))
	}
}
