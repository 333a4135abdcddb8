package chaoscmd

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/check"
)

func TestBriefVerdict(t *testing.T) {
	var got strings.Builder
	out := newChaosOutput(&got, false)
	out.brief = true
	out.verdict(chaosRun{rerun: "cluster chaos --seed 1", verdict: check.Verdict{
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
	}})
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
