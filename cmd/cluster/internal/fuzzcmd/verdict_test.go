package fuzzcmd

import (
	"io"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

func TestShortVerdict(t *testing.T) {
	long := strings.Repeat("é", 120)
	scans := accept.Finding{Check: accept.Restore, Shapes: accept.Lost, Subject: "Gate.scans"}
	set := accept.NewSet([]accept.Directive{{Finding: scans}})
	set.Accepts(scans)
	kinds := []runner.NamedCounts{{Name: "put", Calls: 1, Succeeded: 1}, {Name: "drop"}}
	gate := runner.CanisterResult{Methods: []runner.NamedCounts{{Commands: kinds}}}

	// The punctuation inside a clause does not split it.
	held := runner.Say("no check failed in 9 steps").But("(%s", long).But("local: a, and b; c. d").
		Then("It ran, and agreed").And(runner.Clauses(runner.TwinCaveat, "no files (a; b)", "no clock")).
		Then("The upgrade held").But("it has 1 warning")
	result := func(v verdict.Verdict, s runner.Summary) *runner.Result {
		return &runner.Result{Verdict: v, Clauses: s}
	}

	for _, c := range []struct {
		name, report, want string
		result             *runner.Result
	}{
		{name: "held", report: "r.html", result: &runner.Result{Verdict: verdict.Held, Accepted: []*accept.Set{set},
			WithoutModule: true, Canisters: []runner.CanisterResult{gate},
			Clauses: held}, want: `
caveat    (` + strings.Repeat("é", 88) + `…
caveat    local: a, and b; c. d
note      It ran, and agreed
caveat    no files (a; b)
caveat    no clock
note      The upgrade held
caveat    it has 1 warning
accepted  Gate.scans
report    r.html
HELD: no check failed in 9 steps, 1 of 2 kinds, 5 caveats, 1 finding accepted
`},
		{name: "no report has the rest", result: result(verdict.Held, runner.Say("ok").But("%s", long)),
			want: "\ncaveat    " + long + "\nHELD: ok, 1 caveat\n"},
		{name: "two reasons", result: result(verdict.Undecided, runner.Clauses(runner.Reason, "a, but b", "c")),
			want: "\nnote      c\nUNDECIDED: a, but b\n"},
		{name: "a long reason", result: result(verdict.Undecided, runner.Say("%s", long)),
			want: "\nnote      " + long + "\nUNDECIDED: " + strings.Repeat("é", 88) + "…\n"},
		{name: "both tiers", want: "\nVIOLATION: 1 finding, and 1 field to fix or accept\n",
			result: gateResult(gateFailure("replies", accept.Clock, 0),
				gateFailure("T.a", accept.Restore, accept.Lost))},
	} {
		if got := shortVerdict(io.Discard, c.result, c.report); got != c.want {
			t.Errorf("%s: got:%s\nwant:%s", c.name, got, c.want)
		}
	}
}

func TestAPassBeginsWithALackOfGeneratedEntries(t *testing.T) {
	r := &runner.Result{Verdict: verdict.Held, WithoutModule: true, NotGenerated: "all panicked", Walked: 7,
		Canisters: []runner.CanisterResult{{Name: "kv"}}, Notes: []string{"a note"}}
	const want = "warning: no entry could be generated: all panicked\nkv: 7 entries tried in walks"
	if got := fuzzText(io.Discard, r, ""); !strings.HasPrefix(got, want) {
		t.Errorf("got:\n%s", got)
	}
}
