package chaoscmd

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/chaosrun"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
)

// fakeRunner is a runner whose runs end as judge says, and do not repeat.
type fakeRunner struct {
	chaosrun.Runner
	judge func(*plan.Plan) (check.Verdict, error)
}

func (fakeRunner) Repeats() bool { return false }

func (r fakeRunner) Run(_ context.Context, j chaosrun.Job) (o chaosrun.Outcome) {
	o.Verdict, o.Err = r.judge(j.Plan)
	return o
}

// shrinkOf runs a search whose runs end as judge says, and returns its output and its exit code.
func shrinkOf(t *testing.T, ctx context.Context, o *chaosOptions, judge func(*plan.Plan) (verdict.Verdict,
	error)) (string, int) {
	t.Helper()
	var printed bytes.Buffer
	c := chaosCommand{chaosOptions: o, layer: chaosrun.Simulated, runner: fakeRunner{judge: func(p *plan.Plan) (check.Verdict, error) {
		j, err := judge(p)
		v := check.Verdict{Judgement: j}
		if j == verdict.Violation {
			v.Leading, v.Findings = "one-leader", []check.Finding{{Checker: "one-leader", State: check.Broken}}
		}
		return v, err
	}}}
	err := c.runShrink(ctx, newChaosOutput(&printed, false), plan.Generate(5, plan.Shape{Time: plan.Time{Run: 20 * time.Second}}))
	var exit *cli.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	if exit == nil {
		return printed.String(), 0
	}
	return printed.String(), exit.Code
}

func always(j verdict.Verdict) func(*plan.Plan) (verdict.Verdict, error) {
	return func(*plan.Plan) (verdict.Verdict, error) { return j, nil }
}

func TestShrinkSaysHowItEnded(t *testing.T) {
	faulty := func(p *plan.Plan) (verdict.Verdict, error) {
		if len(p.Faults) > 0 {
			return verdict.Violation, nil
		}
		return verdict.Agreed, nil
	}
	for _, c := range []struct {
		name  string
		judge func(*plan.Plan) (verdict.Verdict, error)
		code  int
		wants string
	}{
		{"whole", faulty, cli.ExitBad, "; nothing more can be removed"},
		{"agreeing", always(verdict.Agreed), 0, "did not fail in 20 runs, 0 of them undecided"},
		{"undecided", always(verdict.Undecided), cli.ExitUndecided, "did not fail in 20 runs, 20 of them undecided"},
		{"broken", func(p *plan.Plan) (verdict.Verdict, error) {
			if len(p.Faults) < 3 {
				return verdict.HarnessError, errors.New("no port")
			}
			return verdict.Violation, nil
		}, cli.ExitFault, "a run could not be executed: shrink the plan above to continue"},
	} {
		printed, code := shrinkOf(t, t.Context(), &chaosOptions{out: t.TempDir()}, c.judge)
		if code != c.code || !strings.Contains(printed, c.wants) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s", c.name, code, c.code, c.wants, printed)
		}
	}
}

// Runs in which no fault had an effect leave the search undecided only if there are no others.
func TestShrinkWithUntestedRuns(t *testing.T) {
	for untested, wantUndecided := range map[int]bool{chaosrun.Simulated.RunsToFail - 1: false, chaosrun.Simulated.RunsToFail: true} {
		s := chaosCommand{chaosOptions: new(chaosOptions), layer: chaosrun.Simulated}
		left := untested
		judge := func(*plan.Plan) (check.Verdict, error) {
			if left--; left < 0 {
				return check.Verdict{Judgement: verdict.Agreed}, nil
			}
			return check.Verdict{Judgement: verdict.Undecided, Untested: true}, nil
		}
		s.runner = fakeRunner{judge: judge}
		if err := s.runShrink(t.Context(), newChaosOutput(new(bytes.Buffer), false), plan.Generate(5, plan.Shape{})); (err != nil) != wantUndecided {
			t.Errorf("%d untested runs: %v", untested, err)
		}
	}
}

// An interrupted run's result says nothing about its plan, both in the initial runs and during shrinking.
func TestAnInterruptedShrinkSaysSo(t *testing.T) {
	for _, c := range []struct {
		after, code int
		wants       string
	}{{1, cli.ExitUndecided, "interrupted before the plan failed"}, {3, cli.ExitBad, "; interrupted: shrink the plan above to continue\nplan "}} {
		ctx, interrupt := context.WithCancel(t.Context())
		runs := 0
		printed, code := shrinkOf(t, ctx, &chaosOptions{out: t.TempDir()}, func(*plan.Plan) (verdict.Verdict, error) {
			if runs++; runs < c.after {
				return verdict.Violation, nil
			}
			interrupt()
			return verdict.Agreed, nil
		})
		if code != c.code || !strings.Contains(printed, c.wants) || strings.Contains(printed, "put back") || runs != c.after {
			t.Errorf("interrupted in run %d: exit code %d, want %d and %q, after %d runs:\n%s", c.after, code, c.code, c.wants, runs, printed)
		}
	}
}

// Earlier results are never overwritten, and a result that cannot be written is still printed.
func TestShrunkPlansAreKept(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "a b")
	o := &chaosOptions{out: dir}
	for _, name := range []string{"shrunk-5.plan", "shrunk-5-2.plan"} {
		printed, code := shrinkOf(t, t.Context(), o, always(verdict.Violation))
		path := filepath.Join(dir, name)
		text, err := os.ReadFile(path)
		again := "again    cluster chaos --sim --plan '" + path + "' --runs 20\n"
		if code != cli.ExitBad || err != nil || !strings.HasPrefix(string(text), "lockstep-plan 1") || !strings.Contains(printed, again) {
			t.Fatalf("exit code %d, %v:\n%s", code, err, printed)
		}
	}
	file := filepath.Join(dir, "shrunk-5.plan")
	printed, code := shrinkOf(t, t.Context(), &chaosOptions{out: file}, always(verdict.Violation))
	if code != cli.ExitFault || strings.Count(printed, "lockstep-plan 1") != 2 || strings.Contains(printed, "again ") {
		t.Errorf("exit code %d when the plan can't be written:\n%s", code, printed)
	}
}
