package shrink

import (
	"context"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// Warning shrinks the counterexample of a warning with a small budget, and returns its description. It replaces the
// callbacks of r, like Minimize.
func Warning(ctx context.Context, r *runner.Runner, f *runner.Counterexample) (_ *runner.Failure, err error) {
	if f.Fuel >= heavyFuel {
		return r.Describe(f), nil
	}
	if f.Trace.Size() <= 1 {
		return describeWarning(r, f)
	}

	// Allow extra work for about four replays of the sequence, in case it is long.
	work := warningWork + min(4*runner.StepWork*uint64(f.Trace.Size()), violationWork/8)
	if f.Problem == sequence.ProblemSlowProperty {
		// Each candidate that is still slow uses up the property's allowance.
		work += violationWork / 16
	}
	if f.Problem == sequence.ProblemCalls {
		// Endless calls need the larger budget: each replay makes MaxDrain deliveries.
		work = violationWork
	}

	if f, _, err = Minimize(r, f, work, func() bool { return ctx.Err() != nil }); err != nil {
		return nil, err
	}
	return describeWarning(r, f)
}

// describeWarning returns the description of a warning. A Go program's panic also gets its story, if the sequence is
// short enough for that to be cheap.
func describeWarning(r *runner.Runner, f *runner.Counterexample) (v *runner.Failure, err error) {
	v = r.Describe(f)
	if f.Problem == sequence.ProblemTrap && f.Trace.Size() <= longSequence {
		v.Account, err = r.Account(f)
	}
	return v, err
}

// PhaseConfirming is the name of the phase that replays a shrunk violation on a new machine.
const PhaseConfirming = "confirming without probes"

// Confirmation says how a violation is confirmed.
type Confirmation struct {
	// Engine runs the new machine. It must have no probes.
	Engine *canister.Engine
	// Phase is called with the name of each phase as it begins, such as "shrinking 12 steps".
	Phase func(string)
	JSON  JSONSources
}

// Violation shrinks a violation, confirms it on a new machine, and describes its steps. If ctx ends, it stops
// shrinking, but still confirms.
func Violation(ctx context.Context, r *runner.Runner, f *runner.Counterexample,
	c Confirmation) (v *runner.Failure, err error) {
	// The guess is used only if each execution is too slow for trial and error.
	small := guessShorter(f)
	complete, note := false, ""
	if f.Fuel < heavyFuel {
		c.Phase("shrinking " + display.Count(uint64(f.Trace.Size()), "step"))
		small, complete, err = Minimize(r, f, violationWork, func() bool { return ctx.Err() != nil })
		if err == nil {
			small, note, err = PreferJSON(ctx, r, small, c.JSON)
		}
	}

	// A guess may have dropped a step that matters, so the original sequence is the second candidate.
	c.Phase(PhaseConfirming)
	for _, candidate := range slices.Compact([]*runner.Counterexample{small, f}) {
		if err == nil && (v == nil || !v.Confirmed) {
			v, err = confirm(context.WithoutCancel(ctx), r.Target, c.Engine, candidate)
		}
	}
	if err != nil {
		return nil, err
	}

	v.AddNote(note)
	v.ShrunkFrom = f.Trace.Size()
	v.ShrinkingCut = !complete && v.Steps > 1
	return v, nil
}

// confirm replays a failure from its saved text on the engine plain, which has no coverage instrumentation. The result
// says whether the failure occurred again, and describes each step.
func confirm(ctx context.Context, t *runner.Target, plain *canister.Engine,
	f *runner.Counterexample) (*runner.Failure, error) {
	v := t.Describe(f)
	if err := t.Reproduce(ctx, plain, v, f.Key); err != nil {
		return nil, fmt.Errorf("confirm that %s: %w", f.Error(), err)
	}
	return v, nil
}
