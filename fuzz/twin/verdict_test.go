package twin

import (
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

var (
	nondeterminism = sequence.Set[sequence.Problem]{sequence.ProblemNondeterminism}
	snapshots      = sequence.Set[sequence.Problem]{sequence.ProblemSnapshots}
)

func TestVerdictSaysWhatWasCompared(t *testing.T) {
	requireLongRule(t)
	for _, c := range []struct {
		name, calls string
		failOn      sequence.Set[sequence.Problem]
		hidden      []string
		verdict     verdict.Verdict
		want        []string
	}{
		{name: "agreed", calls: "fill (2); sum", failOn: nondeterminism, verdict: verdict.Held, want: []string{
			"Twins agreed in 1 sequence, of which 1 read map order and 1 read the clock", "State.members"}},
		{name: "opaque", calls: "hide", failOn: nondeterminism, verdict: verdict.Held,
			want: []string{"was not compared (hidden: the target of its unsafe.Pointer)"}},
		{name: "guesses", calls: "fill (5); heap; sized", failOn: nondeterminism, verdict: verdict.Held, want: []string{
			"guessed to be layout", "the order of a heap in containers.queue", "a binary tree in containers.other"}},
		{name: "only queries", calls: "list", failOn: nondeterminism, verdict: verdict.Undecided,
			want: []string{"judged nothing"}},
		{name: "a hidden source", calls: "sum", failOn: nondeterminism, hidden: []string{"map order"},
			verdict: verdict.Undecided, want: []string{"cannot vary map order"}},
		{name: "no restore", calls: "sum", failOn: snapshots, verdict: verdict.Undecided,
			want: []string{"judged nothing"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			checker := mixedChecker(t, "")
			checker.Hidden = c.hidden
			_, err := checker.Nondeterminism(traceOf(t, checker, c.calls))
			must(t, err)

			result := verdictOf(checker, c.failOn)
			if result.Verdict != c.verdict {
				t.Errorf("the verdict is %s, want %s", result.Verdict, c.verdict)
			}
			wantAll(t, result.Summary, c.want...)
		})
	}
}

func TestTwinsBeginWithNew(t *testing.T) {
	target := mixedTarget(t, "")
	target.Config.Restore = func(*fsm.Machine) error { return nil }
	if programs, err := Programs(target, nil); programs != nil || err != nil {
		t.Errorf("without the flag: %v, %v", programs, err)
	}
	if _, err := Programs(target, snapshots); err == nil {
		t.Error("the flag was accepted with a restored state")
	}
}

func TestVerdictNamesTheWarningsOfTwins(t *testing.T) {
	c := mixedChecker(t, "")
	findings, err := c.Nondeterminism(traceOf(t, c, "visit"))
	must(t, err)
	warning, err := c.Warning(t.Context(), findings[0].Counterexample)
	must(t, err)

	totals, result := Totals{}, &runner.Result{Verdict: verdict.Held, Warnings: []*runner.Failure{warning}}
	totals.Add(c)
	totals.Amend(c.target, result, nondeterminism)
	wantAll(t, result.Summary, "; app has a package variable that depends on the clock (mixed.go:",
		"see the warning", "but the search has judged too little of Snapshot and Restore")
}

// A terminal gets the headline, which puts updates that never succeeded first.
func TestHeadlineKeepsTheReservationsOfTwins(t *testing.T) {
	c := mixedChecker(t, "")
	_, err := c.Nondeterminism(traceOf(t, c, "fill (5); heap"))
	must(t, err)

	result := verdictOf(c, nondeterminism)
	result.Canisters = []runner.CanisterResult{{Name: "app", Methods: []runner.NamedCounts{{Name: "pop"}}}}
	wantAll(t, result.Headline().String(), "1 of 1 update never succeeded", "guessed to be layout")
}
