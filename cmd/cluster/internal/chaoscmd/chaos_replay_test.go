package chaoscmd

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/chaosrun"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/internal/host/buildid"
)

// orderedRunner is a runner whose runs repeat, and end as judge says.
type orderedRunner struct {
	chaosrun.Runner
	judge func(order uint64) verdict.Verdict
}

func (orderedRunner) Repeats() bool { return true }

func (r orderedRunner) Run(_ context.Context, j chaosrun.Job) chaosrun.Outcome {
	return chaosrun.Outcome{Job: j, Verdict: check.Verdict{Judgement: r.judge(j.Order)}}
}

func TestARecordedFailureIsSoughtInMoreOrders(t *testing.T) {
	failed := &report.Origin{Failed: true}
	for name, c := range map[string]struct {
		origin  *report.Origin
		options chaosOptions
		// Order 3 has this judgement, or is interrupted. The others agree.
		third     verdict.Verdict
		interrupt bool

		runs, code, folders int
		prints              string
	}{
		"recurs": {origin: failed, third: verdict.Violation, runs: 4, code: 1, folders: 1, prints: "--order 3"},
		"is gone": {origin: failed, third: verdict.Agreed, runs: 20,
			prints: "not recur in 20 runs, of which 20 agreed"},
		"undecided":   {origin: failed, third: verdict.Undecided, runs: 20, prints: "of which 19 agreed"},
		"interrupted": {origin: failed, third: verdict.Agreed, interrupt: true, runs: 4, code: 2, folders: 1},
		"--runs 1":    {origin: failed, options: chaosOptions{runs: 1}, runs: 1},
		"had passed":  {origin: &report.Origin{}, runs: 1},
		"no origin":   {runs: 1},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			runs := 0
			judge := func(order uint64) verdict.Verdict {
				runs++
				if order != 3 {
					return verdict.Agreed
				}
				if c.interrupt {
					cancel()
				}
				return c.third
			}

			c.options.out, c.options.planFile = t.TempDir(), "plan"
			c.options.origin = c.origin
			o := chaosCommand{chaosOptions: &c.options, app: new(application.App),
				layer: chaosrun.Simulated, runner: orderedRunner{judge: judge},
				diagnoses: testcmd.NewDiagnoses(nil, nil)}
			var printed bytes.Buffer
			err := o.runOne(ctx, newChaosOutput(&printed, false), plan.Generate(5, plan.Shape{}))

			folders, _ := os.ReadDir(o.out)
			code := testcmd.ExitOf(err).Code
			if runs != c.runs || code != c.code || len(folders) != c.folders || !strings.Contains(printed.String(), c.prints) {
				t.Errorf("%d runs, exit code %d and %d folders, want %+v:\n%s", runs, code, len(folders), c, &printed)
			}
		})
	}
}

func TestAShrunkPlanRecordsItsFailure(t *testing.T) {
	o := chaosOptions{out: t.TempDir()}
	p := plan.Generate(5, plan.Shape{})
	path, err := (&chaosCommand{chaosOptions: &o}).keepPlan(p)
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}

	if origin := originOf(path, string(text)); origin == nil || !origin.Failed || !buildid.IsRunning(origin.Build) {
		t.Errorf("the origin is %+v, want a failure of this build", origin)
	}
	if origin := originOf(filepath.Join(o.out, "plan"), p.String()); origin != nil {
		t.Errorf("a plan outside a report has the origin %+v", origin)
	}
}
