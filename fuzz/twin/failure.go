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

// This file takes a difference from its discovery to its report: it shrinks the sequence, reproduces the difference in
// the shorter one, and confirms it on new machines.

const (
	// violationWork limits the shrinking of a violation, as package runner counts work.
	violationWork = 12_000_000_000
	// warningWork limits the shrinking of a warning.
	warningWork = 500_000_000
)

// Violation shrinks a violation that c has found, and confirms it on new machines of plain, an engine without coverage
// probes. If ctx ends, it stops shrinking, but still confirms.
func (c *Checker) Violation(ctx context.Context, f *runner.Counterexample, plain *canister.Engine) (_ *runner.Failure,
	err error) {
	// The survey needs the whole sequence, since shrinking removes the calls that make other fields differ.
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

// confirm reproduces a shrunk failure from its saved text, and describes it. amend may change the difference before
// that. The result is not Confirmed if the difference does not repeat.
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

// Hint returns the line that a search without --fail-on prints for a dependence on a source. It returns "" if f does
// not repeat.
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
	// originalSize is the number of steps before shrinking.
	originalSize int
	// complete is set if shrinking has finished within its budget.
	complete bool
	// note is the note of shrink.PreferJSON, or "".
	note string
}

// shrink returns a simpler failure with the key of f. work is its budget.
func (c *Checker) shrink(ctx context.Context, f *runner.Counterexample, work uint64) (small shrunkFailure, err error) {
	r, err := c.target.NewRunner(fsm.Config{Engine: c.engine})
	if err != nil {
		return small, err
	}
	defer func() { err = errors.Join(err, r.Close()) }()

	// The shrinker knows nothing of twins. It applies each candidate to r, and a step Rest at the candidate's end runs
	// the twins through r.Compare.
	ended := *f
	ended.Trace = nil
	steps := sequence.Renumbered(append(f.Trace.Steps(), sequence.Step{Action: sequence.Rest}))
	for _, s := range steps {
		ended.Trace = ended.Trace.Then(s)
	}
	hint := reproHintOf(c.known[f.Key], steps)

	compare := func(t *sequence.Trace) (f2 *runner.Counterexample, work uint64, err error) {
		defer c.original.mark()()
		before := c.Work()
		d, err := c.reproduce(t.Steps(), f.Key, &hint)
		if d != nil {
			f2 = c.counterexample(d, "")
		}
		return f2, c.Work() - before, err
	}
	r.Compare, r.SkipsChecks = compare, func() bool { return true }

	best, complete, err := shrink.Minimize(r, &ended, work, func() bool { return ctx.Err() != nil })

	// A failure with only the budget of a warning is not worth a search for values that JSON can send.
	if err == nil && work > warningWork {
		best, small.note, err = shrink.PreferJSON(ctx, r, best, shrink.JSONSources{})
	}
	if err != nil {
		return small, err
	}

	small.Counterexample = *best
	small.Trace = best.Trace.Before // without the Rest
	small.originalSize = f.Trace.Size()
	small.complete = complete
	return small, nil
}

// reproHint says where an earlier reproduction has found a difference, so that the next one need not try every source
// or trial. It names calls by their labels, since shrinking changes their indexes.
type reproHint struct {
	// found is false if there was no earlier reproduction.
	found bool
	// source is the source to vary, or hooks.None for all.
	source hooks.Source
	// trial is the trial to repeat. Its positions are computed anew from the labels below.
	trial trial
	// beforeSnapshot holds the labels of the calls before Snapshot.
	beforeSnapshot []int
	// beforePersist holds the labels of the calls before the snapshot's bytes are written.
	beforePersist []int
	// beforeRestore holds the labels of the calls that a lagging side applies before Restore.
	beforeRestore []int
}

// reproHintOf returns the hint for the steps of a Finding that the trial t has shown.
func reproHintOf(t *trial, steps []sequence.Step) reproHint {
	var labels []int
	for _, s := range steps {
		if s.Action == sequence.Call {
			labels = append(labels, s.Label)
		}
	}
	return reproHint{found: true, trial: *t, beforeSnapshot: labels[:t.begin()], beforePersist: labels[:t.save],
		beforeRestore: labels[:t.lag]}
}

// reproduce returns the difference with the key k that steps show, or nil. It tries only what hint allows, and updates
// hint if it finds the difference.
func (c *Checker) reproduce(steps []sequence.Step, k runner.Key, hint *reproHint) (*difference, error) {
	r, err := c.record(c.ownSteps(steps))
	if err != nil {
		return nil, err
	}

	found, err := c.collect(func(other runner.Key) bool { return other == k }, func() error {
		switch {
		case k.Problem == sequence.ProblemNondeterminism:
			return c.checkSources(r, hint.source)
		case !hint.found:
			return c.checkAllSnapshots(r, func() bool { return len(c.found) > 0 })
		}

		// Repeat the hint's trial at the positions that its calls have in this sequence.
		t := hint.trial
		t.save = r.countUntil(hint.beforePersist)
		if t.overlap > 0 {
			return c.tryOverlap(r, t.save, t.save-r.countUntil(hint.beforeSnapshot))
		}
		return c.runTrial(r, t, slices.Compact([]int{0, min(r.countUntil(hint.beforeRestore), t.save)}))
	})
	if len(found) == 0 {
		return nil, err
	}

	d := found[0]
	*hint = reproHint{found: true, source: d.variation.source, trial: d.trial,
		beforePersist: d.run.labels(d.trial.save), beforeSnapshot: d.run.labels(d.trial.begin()),
		beforeRestore: d.run.labels(d.trial.lag)}
	return d, err
}

// labels returns the labels of the first n calls.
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
