package chaoscmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/real"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/chaos/sim/plant"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
)

// chaosRun is the result of a finished run, simulated or real.
type chaosRun struct {
	verdict check.Verdict
	// dir is the report's directory. kept reports whether it still exists.
	dir  string
	kept bool
	// interrupted is set if the run was stopped early.
	interrupted bool
	// figures is the run's statistics, such as fault counts and speed, formatted for printing.
	figures   string
	took      time.Duration
	rerun     string
	err       error
	simulated time.Duration
	cpu       time.Duration
	struck    int
	// causes are the known defects of hashicorp/raft that showed in a run without raftguard (--plant bare-raft).
	causes   []plant.Defect
	bare     bool
	verified int
	// inexact says why the run may not be reproducible, or is "". If the run was repeated as a check and the repetition
	// was not identical, differs describes the first difference.
	inexact, differs string
	twice            bool
	// traced is set for a run with --exact.
	traced bool
	// shown are the paths of the files that --show added to the report.
	shown []string
	// states describes the checkpoint that --until saved of each replica.
	states []sim.State
	// command is the result of the user's command after "--", or nil if there is none.
	command *real.CommandResult
}

// page returns the path of the report's HTML page, or "" if there is none.
func (r *chaosRun) page() string {
	path := filepath.Join(r.dir, report.PageFile)
	if _, err := os.Stat(path); err != nil || !r.kept {
		return ""
	}
	return path
}

// runOne runs one plan up to --runs times. It stops at the first run that neither agreed nor was merely untested, and
// prints the last run in full. The runs are judged together, like a batch.
func (o *chaosOptions) runOne(ctx context.Context, out *chaosOutput, p *plan.Plan) error {
	var runs check.Batch
	for n := 1; ; n++ {
		dir, err := o.reportDir(n)
		if err != nil {
			return &cli.ExitError{Code: cli.ExitFault, Err: err}
		}
		if n == 1 {
			out.start(p, o.layer())
		} else if o.exact {
			o.order++
		}
		r := o.execute(ctx, out, execution{plan: p, dir: dir, rerun: o.again(dir), progress: true, certain: o.certain})
		runs.Add(r.verdict)
		held := r.verdict.Judgement == check.Agreed || r.verdict.Untested
		if n < o.runs && r.err == nil && held && ctx.Err() == nil && !o.interrupted() {
			result := fmt.Sprintf("agreed: %d rounds", r.verdict.Totals.Rounds)
			if r.verdict.Untested {
				result = "is " + r.verdict.Sentence
			}
			out.say(fmt.Sprintf("run %d of %d %s", n, o.runs, result))
			if o.out == "" {
				r.err = os.RemoveAll(dir)
			}
			if r.err == nil {
				continue
			}
		}
		if r.kept = !(r.interrupted && !o.real); o.runs > 1 {
			r.figures = fmt.Sprintf("run %d of %d; %s", n, o.runs, r.figures)
		}
		out.verdict(r)
		judgement := runs.Judgement([]history.MarkName{})
		if judgement != r.verdict.Judgement {
			out.say(runs.Sentence([]history.MarkName{}))
		}
		return o.exit(judgement, r.err)
	}
}

func (o *chaosOptions) exit(j check.Judgement, err error) error {
	switch {
	case err != nil:
		return &cli.ExitError{Code: cli.ExitFault, Err: err}
	case j == check.Agreed:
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

// execution describes a run to perform.
type execution struct {
	plan     *plan.Plan
	dir      string
	rerun    string
	progress bool
	lie      bool
	twice    bool
	// certain is --certain: if the simulation fails, search for the moment from which the failure was inevitable.
	certain bool
}

func (e *execution) shrink() string { return shrinkCommand(e.rerun) }

// shrinkCommand adds --shrink to rerun, the command line that repeats a run. It returns "" if the line has a flag that
// cannot be combined with --shrink.
func shrinkCommand(rerun string) string {
	own, _, _ := strings.Cut(rerun, " -- ")
	for _, flag := range []string{"--until", "--seeds"} {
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

// execute runs a plan. If the run cannot be performed, the result holds the error and a failed verdict.
func (o *chaosOptions) execute(ctx context.Context, out *chaosOutput, e execution) chaosRun {
	if o.traced.tracer == nil { // it has its own cache
		o.app.Compile(ctx, e.plan.Replicas...)
	}
	if !o.real {
		return o.executeSim(ctx, e)
	}
	return o.executeReal(ctx, out, e)
}

// judgeAgain runs the current checkers on an existing report.
func (o *chaosOptions) judgeAgain(c *cobra.Command) error {
	if os.Getenv("GOGC") == "" {
		// The checkers' tables are nearly all of the heap, and by default the collector would let it double.
		defer debug.SetGCPercent(debug.SetGCPercent(20))
	}
	v, err := report.Rejudge(c.Context(), o.rejudge, check.Config{})
	if err != nil {
		return &cli.ExitError{Code: cli.ExitFault, Err: fmt.Errorf("--rejudge %s: %w", o.rejudge, err)}
	}
	o.output(c).verdict(chaosRun{verdict: v, dir: o.rejudge, kept: true, rerun: rerunOf(o.rejudge)})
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

// parallel returns the number of concurrent runs.
func (o *chaosOptions) parallel() int {
	switch {
	case o.jobs > 0:
		return o.jobs
	case o.real && !o.exact:
		return 1
	}
	return runtime.NumCPU()
}
