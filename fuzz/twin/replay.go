package twin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
)

// Replay is like Target.Replay. It also runs a sequence on twins if the sequence or the target asks for that.
func Replay(ctx context.Context, t *runner.Target, sequences []*sequence.Sequence) (_ *runner.Result, err error) {
	began := time.Now()

	// Check first that twins are possible, if the flags or a file name one of their problems.
	named := slices.Clone(t.Config.FailOn)
	for _, s := range sequences {
		named = append(named, s.FailOn...)
	}
	programs, err := Programs(t, named)
	if err != nil {
		return nil, err
	}

	result, err := t.Replay(ctx, sequences)
	if err != nil || !slices.ContainsFunc(named, sequence.Problem.NeedsTwins) && !t.Config.RequiresTwins() {
		return result, err
	}

	engine, err := t.NewEngine(false)
	if err != nil {
		return nil, err
	}
	defer engine.Close()

	totals := Totals{}
	for _, p := range programs {
		if totals[p], err = p.replayAll(ctx, engine, sequences, result); err != nil {
			return nil, err
		}
	}

	result.Seconds = time.Since(began).Seconds()
	t.Decide(result)
	totals.Amend(t, result, named)
	return result, nil
}

// replayAll adds the violations that the program's twins show in the sequences to result.
func (p *Program) replayAll(ctx context.Context, engine *canister.Engine, sequences []*sequence.Sequence,
	result *runner.Result) (_ *Counts, err error) {
	c, err := p.NewChecker(engine)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	c.Ended = func() bool { return ctx.Err() != nil }

	for i, s := range sequences {
		var found []*runner.Failure
		for _, problem := range []sequence.Problem{sequence.ProblemNondeterminism, sequence.ProblemSnapshots} {
			asked := s.FailOn.Has(problem) || p.target.Requires(p.Name, problem)
			if !asked || problem == sequence.ProblemSnapshots && !p.CanRestore() {
				continue
			}
			v, err := c.replay(s.Steps, problem)
			if err != nil {
				return nil, fmt.Errorf("replay %s: %w", s.Name, err)
			}
			if v != nil {
				found = append(found, v)
			}
		}

		rows, err := c.replayFieldDiffs(found)
		if err = errors.Join(err, ctx.Err()); err != nil {
			return nil, fmt.Errorf("replay %s: %w", s.Name, err)
		}
		for _, v := range append(found, rows...) {
			v.File = s.Name
			result.Violations = append(result.Violations, v)
			result.Replays[i].Failed = true
		}
	}
	return &c.Counts, nil
}

// replay returns the first violation that a saved sequence shows, or nil. It leaves latent differences to
// replayFieldDiffs.
func (c *Checker) replay(steps []sequence.Step, problem sequence.Problem) (*runner.Failure, error) {
	defer c.original.mark()()
	d, err := c.firstViolation(steps, problem)
	if d == nil {
		return nil, err
	}
	return c.describe(d)
}

// Judge checks a saved sequence as Replay does. It returns the first violation, which Violation can shrink. If there is
// none, gap says why a part of the sequence was not judged, or is "". A violation that ends no search is returned only
// once.
func (c *Checker) Judge(steps []sequence.Step, problem sequence.Problem) (_ *runner.Counterexample, gap string,
	_ error) {
	defer c.original.mark()()
	tooSlow := c.Counts.tooSlow
	d, err := c.firstViolation(steps, problem)
	switch {
	case d != nil:
	case len(c.Hidden) > 0:
		return nil, "twins cannot vary " + joinNames(c.Hidden), err
	case c.Counts.tooSlow > tooSlow:
		return nil, "a run ended early at a slow call, a large snapshot or the end of the clock", err
	default:
		return nil, c.Counts.unreadable, err
	}

	// Violation and EndsSearch look the key up later.
	if c.known[d.key] == nil {
		c.known[d.key] = new(d.trial)
		c.inGetter[d.key] = c.isInGetter(d)
	}
	return c.counterexample(d, ""), "", nil
}

// firstViolation tries every variation or every snapshot of a sequence, up to the first that shows a violation.
func (c *Checker) firstViolation(steps []sequence.Step, problem sequence.Problem) (*difference, error) {
	r, err := c.record(c.ownSteps(steps))
	if err != nil {
		return nil, err
	}

	if r.truncated && problem == sequence.ProblemSnapshots { // checkSources counts it itself
		c.Counts.tooSlow++
	}

	found, err := c.collect(func(k runner.Key) bool { return !c.inGetter[k] }, func() error {
		if problem == sequence.ProblemSnapshots && c.isFSM && c.RecordedLogs > 0 {
			return c.checkSomeSnapshots(r)
		}
		if problem == sequence.ProblemSnapshots {
			return c.checkAllSnapshots(r, c.violated)
		}
		return c.checkSources(r, hooks.None)
	})

	i := slices.IndexFunc(found, (*difference).endsCheck)
	if i < 0 || err != nil {
		return nil, err
	}
	return found[i], nil
}
