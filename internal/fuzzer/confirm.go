package fuzzer

import (
	"context"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
)

// shrinkWarning shrinks the example of a warning with little effort, and describes it.
func shrinkWarning(ctx context.Context, r *runner, f *failure) (_ *Failure, err error) {
	if f.trace.size() <= 1 || f.fuel >= heavyFuel {
		return r.describe(f), nil
	}

	// Allow extra work for about four replays of the sequence, in case it is long.
	work := warningWork + min(4*stepWork*uint64(f.trace.size()), violationWork/8)
	if f.problem == ProblemCalls {
		// Endless calls need the larger budget: each replay makes maxDrain deliveries.
		work = violationWork
	}
	if f, _, err = minimize(r, f, work, func() bool { return ctx.Err() != nil }); err != nil {
		return nil, err
	}
	return r.describe(f), nil
}

// Confirmation says how a violation is confirmed.
type Confirmation struct {
	// Engine runs the new machine. It must have no probes.
	Engine *canister.Engine
	// Phase is called with the name of each phase as it begins, such as "shrinking 12 steps".
	Phase func(string)
}

// shrinkViolation shrinks a violation, confirms it on a new machine, and describes its steps. If ctx ends, it stops
// shrinking, but still confirms.
func shrinkViolation(ctx context.Context, r *runner, f *failure, c Confirmation) (v *Failure, err error) {
	small := guessShorter(f)
	complete := false
	if f.fuel < heavyFuel {
		c.Phase("shrinking " + Count(uint64(f.trace.size()), "step"))
		small, complete, err = minimize(r, f, violationWork, func() bool { return ctx.Err() != nil })
	}

	// A guess may have dropped a step that matters, so the original sequence is the second candidate.
	c.Phase("confirming without probes")
	for _, candidate := range slices.Compact([]*failure{small, f}) {
		if err == nil && (v == nil || !v.Confirmed) {
			v, err = confirm(context.WithoutCancel(ctx), r.Target, c.Engine, candidate)
		}
	}
	if err != nil {
		return nil, err
	}

	v.ShrunkFrom = f.trace.size()
	v.ShrinkingCut = !complete && v.Steps > 1
	return v, nil
}

// confirm replays a failure from its saved text on the engine plain, which has no coverage instrumentation. The result
// says whether the failure occurred again, and describes each step.
func confirm(ctx context.Context, t *Target, plain *canister.Engine, f *failure) (*Failure, error) {
	v := t.describe(f)
	saved, err := t.Parse("the saved sequence", v.Text)
	if err != nil {
		return nil, err
	}
	v.Events, v.Confirmed, err = t.Reproduce(ctx, plain, saved, f.key)
	if err != nil {
		return nil, fmt.Errorf("confirm that %s: %w", f.Error(), err)
	}

	comments := []string{v.Sentence(), ""}
	for _, line := range v.Story() {
		comments = append(comments, Shortened(line))
	}
	v.Text = t.format(saved, append(comments, ""))
	return v, nil
}
