package chaoscmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/internal/host/buildid"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// A plan fixes the faults, but not the order of concurrent events. That changes with the build of Lockstep and with the
// user's program, so one run that passes does not show that a failure is gone.

// failedWith begins the comment in which a shrunk plan, which has no report, names the build that it has failed with.
const failedWith = "# failed with the build "

// originOf returns the origin of the plan with the given realPath and text, or nil if nothing records it.
func originOf(path, text string) *report.Origin {
	for line := range strings.Lines(text) {
		if build, ok := strings.CutPrefix(line, failedWith); ok {
			return &report.Origin{Build: strings.TrimSpace(build), Failed: true}
		}
	}
	return report.OriginOf(path)
}

// sayOtherBuild prints a notice if the plan comes from a run of another build.
func (o *chaosCommand) sayOtherBuild(out *chaosOutput) {
	if o.origin == nil || buildid.IsRunning(o.origin.Build) {
		return
	}
	theirs := cmp.Or(display.OneLine(o.origin.Build), "not recorded")
	out.say(fmt.Sprintf("another build made this plan's run (%.100s; this is %s), so events may interleave differently",
		theirs, buildid.String()))
}

// doubtsPass reports whether a run that has agreed needs further runs, because its plan has failed before. The user's
// --runs takes precedence, and a run that branches off is meant to differ.
func (o *chaosCommand) doubtsPass() bool {
	return o.origin != nil && o.origin.Failed && o.runs == 0 && o.turn.turn() == sim.Turn{}
}

// seekRecordedFailure runs a plan in further orders, after its first run has agreed. It returns the first run that
// fails or is interrupted, and otherwise that first run. The other further runs keep no report.
func (o *chaosCommand) seekRecordedFailure(ctx context.Context, out *chaosOutput, p *plan.Plan,
	first chaosRun) chaosRun {
	most := o.layer.RunsToFail
	if o.command.args != nil { // the user has asked for one execution of it
		out.say(fmt.Sprintf("this plan has failed before, and one run does not show a fix: try --runs %d", most))
		return first
	}
	out.say(fmt.Sprintf("this plan has failed before, but not in this run: trying up to %d more orders "+
		"(--runs 1 skips them)", most-1))

	agreed := 1
	for n := 2; n <= most; n++ {
		if o.runner.Repeats() {
			o.order++
		}
		r := o.runFurther(ctx, out, p, n)
		r.number = fmt.Sprintf("run %d of %d; ", n, most)

		switch j := r.Verdict.Judgement; {
		case r.Err != nil, j == verdict.Violation, j == verdict.HarnessError:
			return r
		case ctx.Err() != nil || o.interrupted():
			r.Verdict = check.Unfinished(
				fmt.Sprintf("interrupted in run %d of %d of a plan that has failed before", n, most))
			return r
		case j == verdict.Agreed:
			agreed++
		}
		if r.Err = os.RemoveAll(r.Dir); r.Err != nil {
			return r
		}
	}

	out.say(fmt.Sprintf("the failure did not recur in %d runs, of which %d agreed. "+
		"A rare one may need more: use --runs", most, agreed))
	return first
}

// runFurther makes run n of seekRecordedFailure. Its report goes into a new folder, in --out if that is given.
func (o *chaosCommand) runFurther(ctx context.Context, out *chaosOutput, p *plan.Plan, n int) (r chaosRun) {
	dir, err := os.MkdirTemp(o.out, fmt.Sprintf("lockstep-run-%d-", n))
	if err == nil {
		dir, err = filepath.Abs(dir)
	}
	if err != nil {
		r.Err, r.Verdict = err, check.Failed(err)
		return r
	}

	r = o.runIn(ctx, out, p, dir)
	if r.Abandoned {
		r.Err = errors.Join(r.Err, os.Remove(dir))
	}
	return r
}
