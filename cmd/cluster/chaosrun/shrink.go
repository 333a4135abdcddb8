package chaosrun

import (
	"context"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

// maxRunsOfOne limits the runs of one smaller plan.
const maxRunsOfOne = 10

// Shrinker searches for the smallest plan that fails in the same way as a given one. A plan injects the same faults in
// every run, but the outcome also depends on the order of concurrent events. So FindFailure first runs the plan in
// successive orders until it fails, and Shrink then reduces it.
type Shrinker struct {
	Runner Runner
	// Order is the order of the next run.
	Order uint64
	// Say prints a notice for the user.
	Say func(string)

	// Checker is the check that first found the violation, or "" if no run has failed.
	Checker string
	// Runs counts the runs of FindFailure, Undecided those that neither agreed nor failed, and Untested those of these
	// that were check.Verdict.Untested.
	Runs, Undecided, Untested int
}

// FindFailure repeats a plan until a run fails, at most the given number of times.
func (s *Shrinker) FindFailure(ctx context.Context, p *plan.Plan, most int) error {
	for s.Runs < most && s.Checker == "" {
		if s.Runs > 0 && s.Runner.Repeats() {
			s.Order++
		}
		v, err := s.judge(ctx, p)
		switch s.Runs++; {
		case err != nil:
			return err
		case broken(&v, v.Leading):
			s.Checker = v.Leading
		case v.Untested:
			s.Undecided, s.Untested = s.Undecided+1, s.Untested+1
		case v.Judgement != verdict.Agreed:
			s.Undecided++
		}
	}
	return nil
}

// RunsOfOne returns how often a smaller plan must pass to count as passing: once if runs repeat, and otherwise twice as
// often as the original plan needed to fail.
func (s *Shrinker) RunsOfOne() int {
	if s.Runner.Repeats() {
		return 1
	}
	return min(2*s.Runs, maxRunsOfOne)
}

// Shrink reduces the plan that FindFailure has seen fail, and reports each attempt to tried.
func (s *Shrinker) Shrink(ctx context.Context, p *plan.Plan, tried func(plan.Attempt)) (plan.Shrunk, error) {
	return plan.Shrink(ctx, p, func(ctx context.Context, p *plan.Plan) (bool, error) {
		for range s.RunsOfOne() {
			if v, err := s.judge(ctx, p); err != nil || broken(&v, s.Checker) {
				return err == nil, err
			}
		}
		return false, nil
	}, plan.ShrinkLimits{Tried: tried})
}

// judge runs a plan once, without a report. It returns an error if ctx has ended, since the verdict of a partial run
// says nothing about the plan.
func (s *Shrinker) judge(ctx context.Context, p *plan.Plan) (check.Verdict, error) {
	var o Outcome
	if ctx.Err() == nil {
		o = s.Runner.Run(ctx, Job{Plan: p, Order: s.Order})
	}
	if ctx.Err() != nil {
		return o.Verdict, context.Cause(ctx)
	}
	if s.Runner.Repeats() && o.Traced && o.Inexact != "" {
		s.Say("this run was not exact: " + o.Inexact)
	}
	return o.Verdict, o.Err
}

// broken reports whether the named checker found a violation.
func broken(v *check.Verdict, checker string) bool {
	return slices.ContainsFunc(v.Findings, func(f check.Finding) bool {
		return f.State == check.Broken && f.Checker == checker
	})
}
