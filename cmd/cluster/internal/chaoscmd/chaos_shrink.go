package chaoscmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/cmd/cluster/chaosrun"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/internal/host/buildid"
)

// runShrink searches for the smallest plan that still fails in the same way, prints it and saves it.
func (o *chaosCommand) runShrink(ctx context.Context, out *chaosOutput, p *plan.Plan) error {
	out.plan(p, o.layer.Flags)
	s := chaosrun.Shrinker{Runner: o.runner, Order: o.order, Say: out.say}
	out.step(fmt.Sprintf("running the plan until it fails, at most %d times", o.runsToFail()))
	err := s.FindFailure(ctx, p, o.runsToFail())
	o.order = s.Order
	switch {
	case ctx.Err() != nil:
		out.say("interrupted before the plan failed: nothing was shrunk")
		return &cli.ExitError{Code: cli.ExitUndecided}
	case err != nil:
		return &cli.ExitError{Code: cli.ExitFault, Err: err}
	case s.Checker == "":
		out.say(fmt.Sprintf("the plan did not fail in %d runs, %d of them undecided: there is nothing to shrink",
			s.Runs, s.Undecided))
		if s.Undecided > s.Untested || s.Untested == s.Runs {
			return &cli.ExitError{Code: cli.ExitUndecided}
		}
		return nil
	}
	out.say(fmt.Sprintf("run %d of it failed: %s. Searching for the smallest plan that fails in the same way, "+
		"in at most %d attempts of up to %d runs each:",
		s.Runs, s.Checker, plan.ShrinkAttempts, s.RunsOfOne()))
	out.shrinking(1)
	shrunk, searchErr := s.Shrink(ctx, p, out.attempt)
	return o.concludeShrink(out, p, shrunk, cmp.Or(ctx.Err(), searchErr))
}

// concludeShrink prints and saves the smallest failing plan that the search found, and returns the exit code as an
// error. It prints the plan even if the search or the write fails.
func (o *chaosCommand) concludeShrink(out *chaosOutput, whole *plan.Plan, shrunk plan.Shrunk, searchErr error) error {
	interrupted := searchErr == context.Canceled
	least := shrunk.Plan
	out.plan(least, o.layer.Flags)
	end := "nothing more can be removed"
	switch {
	case interrupted:
		end = "interrupted: shrink the plan above to continue"
	case searchErr != nil:
		end = "a run could not be executed: shrink the plan above to continue"
	case shrunk.Exhausted:
		end = "the attempts are used up, so a smaller plan may exist: shrink the plan above to continue"
	}
	out.say(fmt.Sprintf("left after %d attempts: %d of %d faults, %v of %v, %d of %d clients; %s", shrunk.Attempts,
		len(least.Faults),
		len(whole.Faults), least.Time.Run, whole.Time.Run, least.Workload.Clients, whole.Workload.Clients, end))
	path, err := o.keepPlan(least)
	if err == nil {
		again := o.rerunPlan(path)
		if !o.runner.Repeats() {
			again = withFlag(again, fmt.Sprintf("--runs %d", o.runsToFail()))
		}
		out.say(fmt.Sprintf("plan     %s\nagain    %s", path, again))
	}
	if interrupted {
		searchErr = nil
	}
	if err := errors.Join(searchErr, err); err != nil {
		return &cli.ExitError{Code: cli.ExitFault, Err: err}
	}
	return &cli.ExitError{Code: cli.ExitBad}
}

// runsToFail returns how often --shrink runs the original plan, at most, while it waits for a failure.
func (o *chaosCommand) runsToFail() int { return cmp.Or(o.runs, o.layer.RunsToFail) }

func (t *chaosOutput) shrinking(attempt int) {
	t.step(fmt.Sprintf("shrinking: attempt %d of at most %d", min(attempt, plan.ShrinkAttempts), plan.ShrinkAttempts))
}

// attempt prints the result of running a smaller plan.
func (t *chaosOutput) attempt(a plan.Attempt) {
	t.shrinking(a.Number + 1)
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
	format := "%4d  %-16s  %-17s  faults %-4d time %-8v quiet %-6v clients %-2d messages %s"
	if t.screen.Terminal { // less padding, to fit 100 columns
		format = "%3d  %-15s %-17s faults %-2d time %-6v quiet %-5v clients %-2d messages %s"
	}
	t.say(fmt.Sprintf(format, a.Number, a.Change, word,
		len(a.Plan.Faults), a.Plan.Time.Run, a.Plan.Time.Quiet, a.Plan.Workload.Clients, messages))
}

// keepPlan saves the shrunk plan under an unused file name, and beside it any calls of unit tests that it needs.
func (o *chaosCommand) keepPlan(p *plan.Plan) (string, error) {
	if o.out != "" {
		if err := os.MkdirAll(o.out, 0o755); err != nil {
			return "", err
		}
	}

	text := p.String() + failedWith + buildid.String() + "\n"
	if dir := cmp.Or(o.out, "."); o.app != nil && o.app.PlaysTests() {
		o.own.Corpus = o.app.CorpusIn(dir)
		text += playedFrom + filepath.Base(o.own.Corpus) + "\n"
		if err := o.app.SaveCorpus(dir); err != nil {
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
		_, err = f.WriteString(text)
		return path, errors.Join(err, f.Close())
	}
}
