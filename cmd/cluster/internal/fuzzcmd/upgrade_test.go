package fuzzcmd

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

func TestNoDifferenceOfAnUpgradeIsHidden(t *testing.T) {
	for _, r := range []*runner.Result{
		{Verdict: verdict.Held, WithoutModule: true, Clauses: runner.Say("%s", strings.Repeat("long", 40))},
		gateResult(gateFailure("replies", accept.Clock, 0)),
	} {
		for i := range 16 {
			w := gateFailure(fmt.Sprint("field", i), accept.UnusualEntry, 0)
			w.Generated = []int{1}
			w.IsUpgradeDifference = i >= 8
			r.Warnings = append(r.Warnings, w)
		}
		r.Arrange()

		text := fuzzText(io.Discard, r, "report.html")
		for _, w := range r.Warnings[8:] {
			if !strings.Contains(text, w.Story.Steps[0].Text) || !strings.Contains(text, w.Accept[0]) {
				t.Errorf("%v is missing in:\n%s", w.Findings, text)
			}
		}
		const end = "; 8 differences (see --fail-on upgrade-differences)\n"
		if got := shortVerdict(io.Discard, r, ""); !strings.HasSuffix(got, end) || strings.Contains(text, end) {
			t.Errorf("on a terminal:%s\npiped:\n%s", got, text)
		}
	}
}

func TestUntestedUpgradeIsTheFirstWarning(t *testing.T) {
	r := &runner.Result{Verdict: verdict.Held, WithoutModule: true, NotGenerated: "all panicked",
		FSMUpgrades: []runner.FSMUpgrade{{Canister: "kv", Obstacle: "--data"}}}
	if got := fuzzText(io.Discard, r, ""); !strings.HasPrefix(got, "warning: the upgrade of kv was not tested") {
		t.Errorf("got:\n%s", got)
	}
}
