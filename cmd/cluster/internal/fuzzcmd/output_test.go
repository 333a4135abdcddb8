package fuzzcmd

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

func TestFuzzTextShowsWarnings(t *testing.T) {
	const n = shownWarnings + 2
	warnings := slices.Repeat([]*runner.Failure{{Subject: "Get", Reason: "races", Lines: []string{"a step"}}}, n)
	for _, c := range []struct {
		name, count      string
		result           runner.Result
		headlines, steps int
	}{
		{name: "a pass", count: "2 more warnings", headlines: shownWarnings, steps: shownWarnings},
		{name: "a pass of a raft.FSM", result: runner.Result{WithoutModule: true}, count: "2 warnings in full",
			headlines: n, steps: shownWarnings},
		{name: "a violation", result: runner.Result{Violations: []*runner.Failure{{}}}, count: "8 warnings in full",
			headlines: n},
	} {
		c.result.Warnings = warnings
		got := fuzzText(io.Discard, &c.result, "r.html")
		if strings.Count(got, "warning: Get races\n") != c.headlines || strings.Count(got, "a step") != c.steps ||
			!strings.Contains(got, "the report has "+c.count+"\n") {
			t.Errorf("%s:\n%s", c.name, got)
		}
	}
}

func TestFuzzTextHasNoCoverageBeforeTheFirstStep(t *testing.T) {
	app := runner.CanisterResult{Name: "app", Statements: &runner.StatementCoverage{Reached: 1, Total: 9}}
	for steps, want := range map[uint64]bool{0: false, 1: true} {
		r := &runner.Result{Verdict: verdict.Violation, Steps: steps, Canisters: []runner.CanisterResult{app}}
		if got := fuzzText(io.Discard, r, ""); strings.Contains(got, "statements reached") != want {
			t.Errorf("after %d steps:\n%s", steps, got)
		}
	}
}

func TestAViolationShowsHowLittleAWholeSearchHasReached(t *testing.T) {
	kinds := []runner.NamedCounts{{Name: "put", Calls: 1, Succeeded: 1}, {Name: "drop"}}
	for _, keptGoing := range []bool{false, true} {
		r := gateResult(gateFailure("replies", accept.Clock, 0))
		r.KeptGoing = keptGoing
		r.Steps = 1
		r.NotGenerated = "all panicked"
		r.Canisters = []runner.CanisterResult{{Name: "gate", Methods: []runner.NamedCounts{{Commands: kinds}},
			Statements: &runner.StatementCoverage{Reached: 1, Total: 9}}}

		got := fuzzText(io.Discard, r, "") + shortVerdict(io.Discard, r, "")
		r.WithoutModule = false
		got += fuzzText(io.Discard, r, "")
		for _, part := range []string{"below Apply reached", "all panicked", "warning: never succeeded: gate.",
			"caveat    1 of 2 kinds of command never succeeded\nVIOLATION: 1 finding\n"} {
			if strings.Contains(got, part) != keptGoing {
				t.Errorf("with --keep-going=%t, %q is wrong in:\n%s", keptGoing, part, got)
			}
		}
	}
}

func TestFuzzTextSaysHowToStateAProperty(t *testing.T) {
	for _, tc := range []struct {
		name       string
		terms      goterms.Terms
		properties []runner.NamedCounts
		want       bool
	}{
		{name: "a Go package without one", terms: goterms.Terms{"app": {}}, want: true},
		{name: "a Go package with one", terms: goterms.Terms{"app": {}}, properties: make([]runner.NamedCounts, 1)},
		{name: "another module"},
	} {
		r := &runner.Result{Verdict: verdict.Held, Terms: tc.terms,
			Canisters: []runner.CanisterResult{{Name: "app", Properties: tc.properties}}}
		if got := fuzzText(io.Discard, r, ""); strings.Contains(got, "starts with Invariant") != tc.want {
			t.Errorf("%s:\n%s", tc.name, got)
		}
	}
}

// Another shard may use a directive that matches nothing in this one.
func TestAShardAmongOthersIsNoWholeSearch(t *testing.T) {
	for count, want := range map[uint64]bool{1: true, 2: false} {
		f := &fuzzOutput{opts: &fuzzOptions{}, cfg: &Config{}}
		f.opts.shard.Count = count
		if got := f.isWholeSearch(&runner.Result{}); got != want {
			t.Errorf("one of %d shards is whole: %t", count, got)
		}
	}
}

func TestFuzzTextEndsWithTheUpgradeAfterViolations(t *testing.T) {
	const summary = "the upgrade of kv held"
	r := &runner.Result{Verdict: verdict.Violation, Violations: []*runner.Failure{{Confirmed: true}}}
	r.AddFSMUpgrades([]runner.FSMUpgrade{{Verdict: verdict.Held, Clauses: runner.Say(summary)}})

	got := fuzzText(io.Discard, r, "r.html")
	if !strings.HasSuffix(got, "\n\nupgrade: "+summary+"\n\nreport r.html\n") || strings.Count(got, summary) != 1 {
		t.Errorf("want the upgrade once, in the last paragraph:\n%s", got)
	}
}
