package twin

import (
	"math/rand/v2"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// searchSnapshots runs a sequence, after which the generator knows only one call.
func searchSnapshots(t *testing.T, c *Checker, calls, generated string) []Finding {
	step := traceOf(t, c, generated).Step
	step.Label = 0
	findings, err := c.Snapshots(traceOf(t, c, calls), rand.New(rand.NewPCG(1, 2)), func() sequence.Step { return step })
	must(t, err)
	return findings
}

// verdictOf returns the verdict of a search that has found no violation.
func verdictOf(c *Checker, failOn sequence.Set[sequence.Problem]) *runner.Result {
	totals, result := Totals{}, &runner.Result{Verdict: verdict.Held}
	totals.Add(c)
	totals.Amend(c.target, result, failOn)
	return result
}

// Restore never brings back what Remember and Stamp store. Fill has no reply, and that of Hour ignores the state.
func TestSnapshotsPassOnlyWithEvidence(t *testing.T) {
	requireLongRule(t)
	for _, c := range []struct {
		name, bug, calls, later string
		property                bool
		verdict                 verdict.Verdict
		want                    string
	}{
		{name: "nothing is kept", bug: "keeps nothing", calls: "fill (9)", later: "hour (0)", property: true,
			verdict: verdict.Undecided,
			want:    "brought back nothing that updates changed: it lost values, count, shared"},
		{name: "no reply could show a loss", calls: "fill (1); remember (5)", later: "hour (0)",
			verdict: verdict.Undecided, want: "lost started, and no property, query or reply could show that. Save"},
		{name: "nothing changes", calls: "hour (0)", later: "hour (0)", verdict: verdict.Undecided,
			want: "no update changed a replicated field"},
		{name: "only a local field changes", calls: "touch", later: "touch", verdict: verdict.Undecided,
			want: "no update changed a replicated field"},
		{name: "Snapshot resets the change", bug: "keeps nothing", calls: "soil", later: "hour (0)", property: true,
			verdict: verdict.Undecided, want: "judged nothing"},

		{name: "a reply could", calls: "fill (1); remember (5); stamp", later: `put ("a")`, verdict: verdict.Held,
			want: "Restore left 2 fields different (boxed, started)"},
		{name: "a query could", calls: "fill (2); remember (5)", later: "list", verdict: verdict.Held, want: "1 field"},
		{name: "a lookup could", calls: "fill (1); remember (5)", later: `get ("absent")`, verdict: verdict.Held,
			want: "1 field"},
		{name: "a property could", calls: "fill (1); remember (5)", later: "hour (0)", property: true,
			verdict: verdict.Held, want: "1 field"},
		{name: "only a local field is lost", calls: "fill (1); mark_all", later: "hour (0)", verdict: verdict.Held,
			want: "afterwards; but //lockstep:local excused"},
	} {
		t.Run(c.name, func(t *testing.T) {
			checker := mixedChecker(t, c.bug)
			if !c.property {
				checker.app.Properties.Invariants = nil
			}
			for _, f := range searchSnapshots(t, checker, c.calls, c.later) {
				if !f.Warning {
					t.Fatal(f)
				}
			}

			result := verdictOf(checker, snapshots)
			if result.Verdict != c.verdict {
				t.Errorf("the verdict is %s, want %s", result.Verdict, c.verdict)
			}
			wantAll(t, result.Summary, c.want)
		})
	}
}
