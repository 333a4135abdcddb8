package drillcmd

import (
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/drill"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

func TestVerdictOfAllDrills(t *testing.T) {
	passed := drill.Result{Name: "wipe", Verdict: verdict.Passed, Recovered: "it rejoined", Repair: 2 * time.Second}
	warned := drill.Result{Name: "carry", Verdict: verdict.Passed, Facts: []string{warningPrefix +
		"no update succeeded"}}
	ended := func(v verdict.Verdict) drill.Result {
		return drill.Result{Name: "d-" + string(v), Verdict: v, Reason: "why"}
	}
	skipped, broken := ended(verdict.Skipped), ended(verdict.Error)
	for name, c := range map[string]struct {
		report drillReport
		want   string
	}{
		"a skip does not spoil a pass": {drillReport{Results: []drill.Result{skipped, passed}},
			"PASSED: 1 of 2 drills passed on app. The longest recovery took 2.0s (wipe). Skipped: d-skipped."},
		"only skips are no pass": {drillReport{Results: []drill.Result{skipped}},
			"SKIPPED: 0 of 1 drill passed on app. Skipped: d-skipped. Reason: why."},
		"a pass names its limits": {drillReport{Results: []drill.Result{warned}, NotJudged: "Not judged."},
			"PASSED: 1 of 1 drill passed on app. See the warnings. Not judged."},
		"an interruption is no pass": {drillReport{Results: []drill.Result{passed}, NotRun: []string{"carry"}, Interrupted: true},
			"UNDECIDED: 1 of 2 drills passed on app. Not run: carry. The command was interrupted."},
		"an error outranks undecided": {drillReport{Results: []drill.Result{broken, ended(verdict.Undecided)}},
			"ERROR: 0 of 2 drills passed on app. Error in d-error. Undecided: d-undecided. Reason in d-error: why."},
		"a violation outranks all": {drillReport{Results: []drill.Result{ended(verdict.Violation), broken},
			Interrupted: true},
			"VIOLATION: 0 of 2 drills passed on app. Violation in d-violation. Error in d-error. Reason in d-violation: why."},
	} {
		var out strings.Builder
		c.report.Subject = "app"
		if err := c.report.PrintSummary(&out, ""); err != nil || !strings.HasSuffix(out.String(), c.want+"\n") {
			t.Errorf("%s: error %v, output:\n%swant it to end with:\n%s", name, err, &out, c.want)
		}
	}
}

func TestUsersTextStaysText(t *testing.T) {
	const text = "<img src=x>\nPASSED: forged"
	r := drillReport{Subject: text, Results: []drill.Result{{Name: "wipe", Verdict: verdict.Violation, Reason: text,
		Destroyed: "a disk", Calls: []check.CallCount{{Method: text, Ended: "trapped", Calls: 1, Reason: text}}}}}
	var out, page strings.Builder
	r.PrintDrill(&out, &r.Results[0])
	if err := r.PrintSummary(&out, ""); err != nil || strings.Contains(out.String(), "\nPASSED") ||
		!strings.Contains(out.String(), "recovered  not confirmed") {
		t.Errorf("error %v, output:\n%s", err, &out)
	}
	if err := r.WritePage(&page); err != nil || strings.Contains(page.String(), "<img") ||
		!strings.Contains(page.String(), "&lt;img") {
		t.Errorf("error %v, page:\n%s", err, &page)
	}
}
