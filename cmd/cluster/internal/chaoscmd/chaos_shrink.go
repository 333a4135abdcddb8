package chaoscmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
)

// Default limits on how often --shrink runs a plan. A plan injects the same faults in every run, but the outcome also
// depends on the order of concurrent events. So the original plan is run in successive orders until it fails, up to a
// limit. If runs repeat exactly, each smaller plan then runs once, in the order that failed. Otherwise a smaller plan
// counts as passing only after twice as many runs as the original needed to fail, or maxRunsOfOne if that is fewer.
const (
	simRunsToFail  = 20
	realRunsToFail = 5
	maxRunsOfOne   = 10
)

// shrinking is a search for the smallest plan that fails in the same way as the original.
type shrinking struct {
	*chaosOptions
	out *chaosOutput
	// judge runs a plan once.
	judge func(context.Context, *plan.Plan) (check.Verdict, error)
}

// runShrink searches for the smallest plan that still fails in the same way, prints it and saves it.
func (o *chaosOptions) runShrink(ctx context.Context, out *chaosOutput, p *plan.Plan) error {
	s := shrinking{o, out, func(ctx context.Context, p *plan.Plan) (check.Verdict,
		error) {
		return o.judged(ctx, out, p)
	}}
	return s.run(ctx, p)
}

func (s *shrinking) run(ctx context.Context, p *plan.Plan) error {
	s.out.plan(p, s.layer())
	first, err := s.untilFailure(ctx, p)
	switch {
	case ctx.Err() != nil:
		s.out.say("interrupted before the plan failed: nothing was shrunk")
		return &cli.ExitError{Code: cli.ExitUndecided}
	case err != nil:
		return &cli.ExitError{Code: cli.ExitFault, Err: err}
	case first.checker == "":
		s.out.say(fmt.Sprintf("the plan did not fail in %d runs, %d of them undecided: there is nothing to shrink",
			first.runs, first.undecided))
		if first.undecided > first.untested || first.untested == first.runs {
			return &cli.ExitError{Code: cli.ExitUndecided}
		}
		return nil
	}
	each := min(2*first.runs, maxRunsOfOne)
	if s.exact {
		each = 1
	}
	s.out.say(fmt.Sprintf("run %d of it failed: %s. Searching for the smallest plan that fails in the same way, "+
		"in at most %d attempts of up to %d runs each:",
		first.runs, first.checker, plan.ShrinkAttempts, each))
	shrunk, searchErr := plan.Shrink(ctx, p, func(ctx context.Context, p *plan.Plan) (bool, error) {
		for range each {
			v, err := s.once(ctx, p)
			if err != nil || broken(&v, first.checker) {
				return err == nil, err
			}
		}
		return false, nil
	}, plan.ShrinkLimits{Tried: s.out.attempt})
	return s.conclude(p, shrunk, searchErr, ctx.Err() != nil)
}

// conclude prints and saves the smallest failing plan that the search found, and returns the exit code as an error. It
// prints the plan even if the search or the write fails.
func (s *shrinking) conclude(whole *plan.Plan, shrunk plan.Shrunk, searchErr error, interrupted bool) error {
	least := shrunk.Plan
	s.out.plan(least, s.layer())
	end := "nothing more can be removed"
	switch {
	case interrupted:
		end = "interrupted: shrink the plan above to continue"
	case searchErr != nil:
		end = "a run could not be executed: shrink the plan above to continue"
	case shrunk.Exhausted:
		end = "the attempts are used up, so a smaller plan may exist: shrink the plan above to continue"
	}
	s.out.say(fmt.Sprintf("left after %d attempts: %d of %d faults, %v of %v, %d of %d clients; %s", shrunk.Attempts,
		len(least.Faults),
		len(whole.Faults), least.Time.Run, whole.Time.Run, least.Workload.Clients, whole.Workload.Clients, end))
	path, err := s.keepPlan(least)
	if err == nil {
		again := s.rerunPlan(path)
		if !s.exact {
			again = withFlag(again, fmt.Sprintf("--runs %d", s.runsToFail()))
		}
		s.out.say(fmt.Sprintf("plan     %s\nagain    %s", path, again))
	}
	if interrupted {
		searchErr = nil
	}
	if err := errors.Join(searchErr, err); err != nil {
		return &cli.ExitError{Code: cli.ExitFault, Err: err}
	}
	return &cli.ExitError{Code: cli.ExitBad}
}

// failure is the result of repeating a plan until it fails. It holds the check that found the violation ("" if no run
// failed), the number of runs, how many of them were undecided, and how many of those were check.Verdict.Untested.
type failure struct {
	checker                   string
	runs, undecided, untested int
}

// runsToFail returns how often --shrink runs the original plan, at most, while it waits for a failure.
func (o *chaosOptions) runsToFail() int {
	switch {
	case o.runs > 0:
		return o.runs
	case o.real:
		return realRunsToFail
	}
	return simRunsToFail
}

// untilFailure repeats a plan until a run fails, at most runsToFail times. The result names the check that first found
// the violation; a smaller plan must fail that same check.
func (s *shrinking) untilFailure(ctx context.Context, p *plan.Plan) (f failure, err error) {
	for f.runs < s.runsToFail() {
		if f.runs > 0 && s.exact {
			s.order++
		}
		v, err := s.once(ctx, p)
		if f.runs++; err != nil {
			return f, err
		}
		if broken(&v, v.Leading) {
			f.checker = v.Leading
			return f, nil
		}
		if v.Judgement != check.Agreed {
			f.undecided++
		}
		if v.Untested {
			f.untested++
		}
	}
	return f, nil
}

// broken reports whether the named checker found a violation.
func broken(v *check.Verdict, checker string) bool {
	return slices.ContainsFunc(v.Findings, func(f check.Finding) bool {
		return f.State == check.Broken && f.Checker == checker
	})
}

// attempt prints the result of running a smaller plan.
func (t *chaosOutput) attempt(a plan.Attempt) {
	if t.json {
		t.object("attempt", map[string]any{"number": a.Number, "change": a.Change, "faults": len(a.Plan.Faults),
			"run_ns": a.Plan.Time.Run,
			"failed": a.Failed})
		return
	}
	word := "agrees, put back"
	if a.Failed {
		word = "still fails, kept"
	}
	messages := "any"
	if n := a.Plan.Workload.Operations; n > 0 {
		messages = strconv.Itoa(n)
	}
	t.say(fmt.Sprintf("%4d  %-16s  %-17s  faults %-4d time %-8v quiet %-6v clients %-2d messages %s", a.Number,
		a.Change, word,
		len(a.Plan.Faults), a.Plan.Time.Run, a.Plan.Time.Quiet, a.Plan.Workload.Clients, messages))
}

// once runs a plan once. It returns an error if ctx is done, since the verdict of a partial run says nothing about the
// plan.
func (s *shrinking) once(ctx context.Context, p *plan.Plan) (check.Verdict, error) {
	v, err := s.judge(ctx, p)
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return v, err
}

// judged runs a plan once and returns only its verdict. It keeps no report.
func (o *chaosOptions) judged(ctx context.Context, out *chaosOutput, p *plan.Plan) (v check.Verdict, err error) {
	if ctx.Err() != nil {
		return v, context.Cause(ctx)
	}
	dir := ""
	if o.real {
		if dir, err = os.MkdirTemp("", "lockstep-chaos-"); err != nil {
			return v, err
		}
		defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	}
	r := o.execute(ctx, out, execution{plan: p, dir: dir})
	if o.exact && r.traced && r.inexact != "" && ctx.Err() == nil {
		out.say("this run was not exact: " + r.inexact)
	}
	return r.verdict, r.err
}

// keepPlan saves the shrunk plan under an unused file name.
func (o *chaosOptions) keepPlan(p *plan.Plan) (string, error) {
	if o.out != "" {
		if err := os.MkdirAll(o.out, 0o755); err != nil {
			return "", err
		}
	}
	for n := 1; ; n++ {
		name := fmt.Sprintf("shrunk-%d.plan", p.Seed)
		if n > 1 {
			name = fmt.Sprintf("shrunk-%d-%d.plan", p.Seed, n)
		}
		path := filepath.Join(o.out, name)
		f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
		if errors.Is(err, fs.ErrExist) {
			continue
		}
		if err != nil {
			return "", err
		}
		_, err = f.WriteString(p.String())
		return path, errors.Join(err, f.Close())
	}
}
