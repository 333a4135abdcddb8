package twin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/internal/shrink"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
)

// The limits on shrinking, as package runner counts work.
const (
	violationWork = 12_000_000_000
	warningWork   = 500_000_000
)

// Violation shrinks a violation that c has found, and confirms it on new machines of the engine plain. If ctx
// ends, it stops shrinking, but still confirms.
func (c *Checker) Violation(ctx context.Context, f *runner.Counterexample, plain *canister.Engine) (_ *runner.Failure,
	err error) {
	var others []string
	if c.isFSM {
		if others, err = c.survey(ctx, f); err != nil {
			return nil, err
		}
	}
	small, err := c.shrink(ctx, f, violationWork)
	if err != nil {
		return nil, err
	}

	fresh, err := c.NewChecker(plain)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, fresh.Close()) }()
	return fresh.confirm(&small, func(d *difference) { d.surveyedFields = others })
}

// confirm reproduces a failure, and describes it after amend has added to its difference.
func (c *Checker) confirm(small *shrunkFailure, amend func(*difference)) (*runner.Failure, error) {
	defer c.original.mark()()

	// The saved text is what the user will replay.
	v := c.target.Describe(&small.Counterexample)
	saved, err := c.target.Parse("the saved sequence", v.Text)
	if err != nil {
		return nil, err
	}
	d, err := c.reproduce(saved.Steps, small.Key, &reproHint{})
	if d != nil && err == nil {
		amend(d)
		v, err = c.describe(d)
	}
	if err != nil {
		return nil, err
	}

	v.ShrunkFrom = small.originalSize
	v.ShrinkingCut = !small.complete && v.Steps > 1
	v.AddNote(small.note)
	if small.OfGivenEntries {
		v.Generated = nil
	}
	return v, nil
}

// Warning shrinks the example of a warning that c has found with little effort, and describes it.
func (c *Checker) Warning(ctx context.Context, f *runner.Counterexample) (*runner.Failure, error) {
	small, err := c.shrink(ctx, f, warningWork)
	if err != nil {
		return nil, err
	}

	defer c.original.mark()()
	d, err := c.reproduce(small.Trace.Steps(), f.Key, &reproHint{})
	if d == nil || err != nil {
		return c.target.Describe(&small.Counterexample), err
	}
	v, err := c.describe(d)
	if err == nil && small.OfGivenEntries {
		v.Generated = nil
	}
	return v, err
}

// Hint returns the line that a search without --fail-on prints for a violation.
func (c *Checker) Hint(f *runner.Counterexample) (string, error) {
	defer c.original.mark()()
	d, err := c.reproduce(f.Trace.Steps(), f.Key, &reproHint{})
	if d == nil || err != nil {
		return "", err
	}
	guilty, err := c.blame(d)
	const format = "%s %s. Lockstep's replicas agree on that, but those of another Raft would not: see --fail-on %s."
	return fmt.Sprintf(format, c.subjectOf(d), dependence(d, c.place(guilty)), sequence.ProblemNondeterminism), err
}

// shrunkFailure is a failure after shrinking.
type shrunkFailure struct {
	runner.Counterexample
	// originalSize is its size before.
	originalSize int
	complete     bool
	// note is that of shrink.PreferJSON.
	note string
}

// shrink returns a simpler failure with the key of f.
func (c *Checker) shrink(ctx context.Context, f *runner.Counterexample, work uint64) (small shrunkFailure, err error) {
	r, err := c.target.NewRunner(fsm.Config{Engine: c.engine})
	if err != nil {
		return small, err
	}
	defer func() { err = errors.Join(err, r.Close()) }()

	ended := *f
	ended.Trace = nil
	steps := sequence.Renumbered(append(f.Trace.Steps(), sequence.Step{Action: sequence.Rest}))
	for _, s := range steps {
		ended.Trace = ended.Trace.Then(s)
	}
	l := reproHintOf(c.known[f.Key], steps)

	// The shrinker applies each candidate to r, and the rest at its end runs the twins.
	compare := func(t *sequence.Trace) (f2 *runner.Counterexample, work uint64, err error) {
		defer c.original.mark()()
		before := c.Work()
		d, err := c.reproduce(t.Steps(), f.Key, &l)
		if d != nil {
			f2 = c.counterexample(d, "")
		}
		return f2, c.Work() - before, err
	}
	r.Compare, r.SkipsChecks = compare, func() bool { return true }

	best, complete, err := shrink.Minimize(r, &ended, work, func() bool { return ctx.Err() != nil })
	if err == nil && work > warningWork {
		best, small.note, err = shrink.PreferJSON(ctx, r, best, shrink.JSONSources{})
	}
	if err != nil {
		return small, err
	}

	small.Counterexample = *best
	small.Trace = best.Trace.Before
	small.originalSize = f.Trace.Size()
	small.complete = complete
	return small, nil
}

// reproHint is what an earlier reproduction of a difference has shown, so that the next need not try everything.
type reproHint struct {
	found  bool
	source hooks.Source
	trial  trial
	// These have the labels of the calls before Snapshot, before its bytes are written, and before Restore.
	beforeSnapshot, beforePersist, beforeRestore []int
}

// reproHintOf returns the lead for the steps of a Finding, which the trial t has shown.
func reproHintOf(t *trial, steps []sequence.Step) reproHint {
	var labels []int
	for _, s := range steps {
		if s.Action == sequence.Call {
			labels = append(labels, s.Label)
		}
	}
	return reproHint{found: true, trial: *t, beforeSnapshot: labels[:t.begin()], beforePersist: labels[:t.save], beforeRestore: labels[:t.lag]}
}

// reproduce returns the difference with the key k that steps show, or nil. It tries only what l says, and updates l.
func (c *Checker) reproduce(steps []sequence.Step, k runner.Key, l *reproHint) (*difference, error) {
	r, err := c.record(c.ownSteps(steps))
	if err != nil {
		return nil, err
	}

	found, err := c.collect(func(other runner.Key) bool { return other == k }, func() error {
		switch {
		case k.Problem == sequence.ProblemNondeterminism:
			return c.checkSources(r, l.source)
		case !l.found:
			return c.checkAllSnapshots(r, func() bool { return len(c.found) > 0 })
		}

		t := l.trial
		t.save = r.countUntil(l.beforePersist)
		if t.overlap > 0 {
			return c.tryOverlap(r, t.save, t.save-r.countUntil(l.beforeSnapshot))
		}
		return c.runTrial(r, t, slices.Compact([]int{0, min(r.countUntil(l.beforeRestore), t.save)}))
	})
	if len(found) == 0 {
		return nil, err
	}

	d := found[0]
	*l = reproHint{found: true, source: d.variation.source, trial: d.trial, beforePersist: d.run.labels(d.trial.save),
		beforeSnapshot: d.run.labels(d.trial.begin()), beforeRestore: d.run.labels(d.trial.lag)}
	return d, err
}

// labels returns those of the first n calls.
func (r *run) labels(n int) (labels []int) {
	for i := range n {
		labels = append(labels, r.calls[i].trace.Label)
	}
	return labels
}

// countUntil returns the number of calls up to the last that has one of the labels.
func (r *run) countUntil(labels []int) int {
	n := len(r.calls)
	for n > 0 && !slices.Contains(labels, r.calls[n-1].trace.Label) {
		n--
	}
	return n
}
