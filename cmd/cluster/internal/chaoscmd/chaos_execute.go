package chaoscmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/real"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/chaosrun"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/campaign"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/fuzz/diagnose"
)

// chaosRun is a finished run, with what the output needs to know of the flags.
type chaosRun struct {
	chaosrun.Outcome
	// number is the run's position among --runs, as text, or "". until is --until, and untilRound --until-round.
	number     string
	until      time.Duration
	untilRound uint64
	// story is that of a Go program's false property, or nil.
	story *story.Story
	// reach is that of the run, or of all runs so far of one plan.
	reach campaign.Reach
}

// page returns the path of the report's HTML page, or "" if there is none.
func (r *chaosRun) page() string {
	path := filepath.Join(r.Dir, report.PageFile)
	if _, err := os.Stat(path); err != nil || r.Dir == "" {
		return ""
	}
	return path
}

// runOne runs one plan up to --runs times. It stops at the first run that neither agreed nor was merely untested, and
// prints the last run in full. The runs are judged together, like a batch.
func (o *chaosCommand) runOne(ctx context.Context, out *chaosOutput, p *plan.Plan) error {
	var runs check.Batch
	var reach campaign.Reach
	for n := 1; ; n++ {
		dir, err := o.reportDir(n)
		if err != nil {
			return &cli.ExitError{Code: cli.ExitFault, Err: err}
		}
		if n == 1 {
			out.start(p, o.layer.Flags)
		} else if o.runner.Repeats() {
			o.order++
		}
		r := o.runIn(ctx, out, p, dir)
		if r.Abandoned && o.out == "" {
			r.Err = errors.Join(r.Err, os.Remove(dir))
		}
		if r.Err == nil && r.Verdict.Judgement == verdict.Agreed && o.doubtsPass() {
			r = o.seekRecordedFailure(ctx, out, p, r)
			if r.Dir != dir && o.out == "" {
				r.Err = errors.Join(r.Err, os.RemoveAll(dir))
			}
		}
		runs.Add(r.Verdict)
		reach = reach.Plus(o.reachOf(&r.Verdict))
		r.reach = reach
		if n >= o.runs {
			o.requireUpdates(&r)
		}
		result := r.junitCase(&o.junit, o.caseName(p, n))
		held := r.Verdict.Judgement == verdict.Agreed || r.Verdict.Untested
		if n < o.runs && r.Err == nil && held && ctx.Err() == nil && !o.interrupted() {
			o.junit.Add(result)
			text := fmt.Sprintf("agreed: %d rounds", r.Verdict.Totals.Rounds)
			if r.Verdict.Untested {
				text = "is " + out.sentence(r.sentence())
			}
			out.say(fmt.Sprintf("run %d of %d %s", n, o.runs, text))
			if o.out == "" {
				r.Err = os.RemoveAll(dir)
			}
			if r.Err == nil {
				continue
			}
			return o.exit(verdict.HarnessError, r.Err)
		}
		if o.runs > 1 {
			r.number = fmt.Sprintf("run %d of %d; ", n, o.runs)
		}
		o.showRun(ctx, out, &r)
		judgement := runs.Judgement([]history.MarkName{})
		if judgement == verdict.Agreed && o.shortfallOf(reach) != "" {
			judgement = verdict.Undecided
		}
		if judgement != r.Verdict.Judgement {
			out.say(runs.Sentence([]history.MarkName{}))
		}
		if result.Status == verdict.Skipped && judgement == verdict.Undecided {
			result.Status = verdict.Undecided
		}
		o.junit.Add(result)
		if judgement == verdict.Agreed && n < o.runs && r.Err == nil {
			out.say(fmt.Sprintf("interrupted after %d of %d runs", n, o.runs))
			judgement = verdict.Undecided
		}
		return o.exit(judgement, r.Err)
	}
}

// runIn runs a plan once, with its report in dir.
func (o *chaosCommand) runIn(ctx context.Context, out *chaosOutput, p *plan.Plan, dir string) chaosRun {
	j := o.job(p, dir, o.repeatWithCopy(dir))
	if o.command.args == nil || out.json { // a status line would garble a command's output
		j.Progressed = out.progress
		out.step("preparing the run")
	} else {
		out.step("running the command under faults")
	}
	j.Step = out.step

	r := chaosRun{Outcome: o.runner.Run(ctx, j), until: o.turn.until, untilRound: o.turn.round}
	o.diagnose(ctx, &r)
	return r
}

// showRun prints the result of a run, and searches for a failed one's point of no return. That takes most of the
// time, so only the output that depends on it waits for it.
func (o *chaosCommand) showRun(ctx context.Context, out *chaosOutput, r *chaosRun) {
	switch {
	case !o.certain, out.omitsCertain(r) && out.screen.Terminal:
		out.verdict(*r)
	case out.json: // the verdict is one object
		r.FindCertain(ctx)
		out.verdict(*r)
	case out.omitsCertain(r): // scripts still read it in the report
		out.verdict(*r)
		r.FindCertain(ctx)
	default:
		out.findings(r)
		r.FindCertain(ctx)
		out.nextSteps(r)
	}
}

// caseName names a run of one plan for --junit.
func (o *chaosOptions) caseName(p *plan.Plan, run int) string {
	name := fmt.Sprintf("seed %d", p.Seed)
	if o.planFile != "" {
		name = "plan " + o.planFile
	}
	if o.runs > 1 {
		name += fmt.Sprintf(", run %d", run)
	}
	return name
}

func (o *chaosOptions) exit(j verdict.Verdict, err error) error {
	switch {
	case err != nil:
		return &cli.ExitError{Code: cli.ExitFault, Err: err}
	case j == verdict.Agreed:
		return nil
	}
	return &cli.ExitError{Code: j.ExitCode()}
}

// reportDir creates the report directory for the given run number: in --out, or else a temporary one. It fails if the
// directory already holds a report.
func (o *chaosOptions) reportDir(run int) (string, error) {
	if o.out != "" {
		dir, err := filepath.Abs(o.out)
		if o.runs > 1 {
			dir = filepath.Join(dir, fmt.Sprintf("run-%d", run))
		}
		if err = errors.Join(err, os.MkdirAll(dir, 0o755)); err != nil {
			return "", fmt.Errorf("--out: %w", err)
		}
		if name := report.Occupied(dir); name != "" {
			return "", fmt.Errorf("--out: %s holds the report of a run already (%s): name another folder", dir, name)
		}
		return dir, nil
	}
	return os.MkdirTemp("", "lockstep-chaos-")
}

// job returns the job that runs a plan. rerun is the command line that repeats it.
func (o *chaosOptions) job(p *plan.Plan, dir, rerun string) chaosrun.Job {
	return chaosrun.Job{Plan: p, Dir: dir, Order: o.order, Rerun: rerun, Shrink: shrinkCommand(rerun)}
}

// shrinkCommand adds --shrink to rerun, the command line that repeats a run. It returns "" if the line has a flag that
// cannot be combined with --shrink.
func shrinkCommand(rerun string) string {
	own, _, _ := strings.Cut(rerun, " -- ")
	for _, flag := range []string{"--until", "--until-round", "--seeds"} {
		if strings.Contains(own, " "+flag+" ") {
			return ""
		}
	}
	return withFlag(rerun, "--shrink")
}

// withFlag adds a flag to a command line that repeats a run. If the line ends with "-- COMMAND", the flag goes at the
// front, so that it is not taken for an argument of COMMAND.
func withFlag(rerun, flag string) string {
	if strings.Contains(rerun, " -- ") {
		return strings.Replace(rerun, "cluster chaos", "cluster chaos "+flag, 1)
	}
	return rerun + " " + flag
}

// judgeAgain runs the current checkers on an existing report.
func (o *chaosOptions) judgeAgain(c *cobra.Command) error {
	if os.Getenv("GOGC") == "" {
		// The checkers' tables are nearly all of the heap, and by default the collector would let it double.
		defer debug.SetGCPercent(debug.SetGCPercent(20))
	}
	cli.SetStep(c, "checking the history")
	v, err := report.Rejudge(c.Context(), o.rejudge, check.Config{})
	if err != nil {
		return &cli.ExitError{Code: cli.ExitFault, Err: fmt.Errorf("--rejudge %s: %w", o.rejudge, err)}
	}
	j := chaosrun.Job{Dir: o.rejudge, Rerun: rerunOf(o.rejudge)}
	r := chaosRun{Job: j, Verdict: v}
	out := o.output(c)
	cli.SetTerms(c, goterms.Saved(o.rejudge))
	out.terms = cli.Terms(c)
	out.verdict(r)
	result := r.junitCase(&o.junit, "report "+o.rejudge)
	result.Status, result.Again = v.Judgement, cmp.Or(result.Again, testcmd.GivenCommand(c))
	o.junit.Add(result)
	return o.exit(v.Judgement, nil)
}

// rerunOf returns the command that repeats a report's run, or "" if its history records none.
func rerunOf(dir string) string {
	f, err := os.Open(filepath.Join(dir, report.HistoryFile))
	if err != nil {
		return ""
	}
	defer f.Close()
	return history.NewScanner(f, dir, 0).Header().Rerun
}

// diagnose gives a run its story, if it has failed for a property of a Go program.
func (o *chaosCommand) diagnose(ctx context.Context, r *chaosRun) {
	if r.Err != nil || r.Verdict.Judgement != verdict.Violation {
		return
	}
	c := diagnose.Config{Modules: o.app.Modules, Cache: o.app.Spec.Cache,
		Private: testcmd.PrivateNote(o.own.Data, o.show),
		Report:  r.Dir}
	if r.Verdict.Leading == check.Properties { // else the cluster may be at fault
		c.Findings = r.Verdict.Findings
	}
	load, _ := o.app.Load(r.Plan.Seed) // it succeeded for the run

	if r.Sim != nil {
		r.story = o.diagnoses.Story(ctx, c, diagnose.Entries(load.Start(), r.Sim.Log), "")
		return
	}
	if r.Dir == "" {
		return
	}
	data := filepath.Join(r.Dir, real.DataFolder)
	r.story = o.diagnoses.Story(ctx, c, diagnose.RealRun(load.Start(), data), "")

	// The replicas' folders are copies of the private state. They are needed as evidence only if replicas are at fault.
	unwanted := filepath.Join(data, story.RoundsFolder)
	otherBroken := slices.ContainsFunc(r.Verdict.Findings, func(f check.Finding) bool {
		return f.State == check.Broken && f.Checker != check.Properties
	})
	if c.Private != "" && c.Applies() && !otherBroken {
		unwanted = data
	}
	r.Err = os.RemoveAll(unwanted)
}
