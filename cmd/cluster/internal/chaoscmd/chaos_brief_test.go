package chaoscmd

import (
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/real"
	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/internal/chaosrun"
)

func TestBriefVerdict(t *testing.T) {
	var got strings.Builder
	out := newChaosOutput(&got, false)
	out.brief = true
	out.screen.Terminal = true
	out.verdict(chaosRun{Outcome: chaosrun.Outcome{Job: chaosrun.Job{Rerun: "cluster chaos --seed 1"}, Verdict: check.Verdict{
		Judgement: check.Violated,
		Sentence:  "VIOLATION: the roots differ.",
		Faults: []check.FaultCount{
			{Text: "at 1s corrupt-log nodes=1", Struck: 1},
			{Text: "at 2s for 1s kill nodes=1", Struck: 1},
			{Text: "at 4s for 1s kill nodes=all", Struck: 3},
			{Text: "at 4s for 1s pause nodes=1"},
		},
		Findings: []check.Finding{
			{Checker: "log-matching", State: check.Held},
			{Checker: "liveness", State: check.Open},
			{Checker: "root-agreement", State: check.Broken, Violation: &check.Violation{Where: []string{"page 7"}}},
		},
	}}})
	const want = `faults   3 of 4 had an effect: 2 kill, 1 corrupt-log
checks   1 held; violated: root-agreement; undecided: liveness

VIOLATION: the roots differ.
  page 7
shrink   cluster chaos --seed 1 --shrink
again    cluster chaos --seed 1
`
	if got.String() != want {
		t.Errorf("got:\n%s\nwant:\n%s", &got, want)
	}
}

// The brief output explains the row "certain" and does not repeat the count of faults. The full output keeps both.
func TestBriefRewordsRows(t *testing.T) {
	simulated := chaosrun.Outcome{Faults: 4, Struck: 3, Took: time.Second, Sim: &sim.Result{Simulated: 2 * time.Second}}
	processes := chaosrun.Outcome{Faults: 4, Struck: 3, Verified: 2, Real: new(real.Result)}
	for _, tc := range []struct {
		brief   bool
		outcome chaosrun.Outcome
		want    string
	}{
		{true, simulated, "\nrun      2s simulated in 1s: "},
		{true, processes, "\nrun      after 2 of the faults all replicas were seen equal again:"},
		{true, simulated, "\ncertain  the failure was unavoidable from 3.085s: node 1 stalls\n"},
		{false, simulated, "\n4 faults, 3 had an effect; 2s simulated in 1s: "},
		{false, simulated, "\ncertain  from 3.085s: node 1 stalls\n"},
	} {
		var got strings.Builder
		out := newChaosOutput(&got, false)
		out.brief = tc.brief
		tc.outcome.Verdict = check.Verdict{
			Judgement: check.Violated,
			Findings:  []check.Finding{{Checker: "liveness", State: check.Broken}},
			Certain: &check.Certain{At: 3085 * time.Millisecond,
				Events: []history.Event{{Kind: history.Note, Text: "node 1 stalls"}}},
		}
		out.verdict(chaosRun{Outcome: tc.outcome})
		if !strings.Contains(got.String(), tc.want) {
			t.Errorf("brief=%v: no %q in:\n%s", tc.brief, tc.want, &got)
		}
	}
}
