package fuzzer

import (
	"context"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
)

func (s *search) shrinkAndConfirm(ctx context.Context, plain *canister.Engine, f *failure) (v *Failure, err error) {
	small, complete := guessShorter(f), false
	if f.fuel < heavyFuel {
		s.phase("shrinking " + Count(uint64(f.trace.size()), "step"))
		small, complete, err = shrink(s.workers[0].runner, f, violationWork, func() bool { return ctx.Err() != nil })
	}
	s.phase("confirming without probes")
	for _, candidate := range slices.Compact([]*failure{small, f}) {
		if err == nil && (v == nil || !v.Confirmed) {
			v, err = s.target.confirm(context.WithoutCancel(ctx), plain, candidate)
		}
	}
	if err != nil {
		return nil, err
	}
	v.ShrinkingCut = !complete && v.Steps > 1
	return v, nil
}

// confirm replays a failure from its saved text on the engine plain, which has no coverage instrumentation. The result
// says whether the failure occurred again, and describes each step.
func (t *Target) confirm(ctx context.Context, plain *canister.Engine, f *failure) (*Failure, error) {
	v := t.describe(f)
	saved, err := t.Parse("the saved sequence", v.Text)
	if err != nil {
		return nil, err
	}
	out, err := t.replay(ctx, plain, saved, &f.key)
	if err != nil {
		return nil, fmt.Errorf("confirm that %s: %w", f.Error(), err)
	}
	v.Events, v.Confirmed = out.events, out.failure != nil
	comments := []string{v.Sentence(), ""}
	for _, line := range v.Story() {
		comments = append(comments, Shortened(line))
	}
	v.Text = t.format(saved, append(comments, ""))
	return v, nil
}
