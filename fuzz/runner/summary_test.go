package runner

import (
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

// Scripts match these joints.
func TestJointsOfASummary(t *testing.T) {
	for want, s := range map[string]Summary{
		`a; b\n. c`:                 Clauses(Reason, "a", "b\n").Then("c"),
		"a, but b, and c. d, but e": Say("a").But("b").But("c").Then("d").But("e"),
		"a, but b. c; but d; e":     Say("a").But("b").Then("c").And(Clauses(TwinCaveat, "d", "e")),
	} {
		if got := s.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestSentencesOfAPassHaveAFixedOrder(t *testing.T) {
	r := &Result{Verdict: verdict.Held, Steps: 2, fsmGaps: Clauses(Caveat, "no batches", "no clock")}
	r.AddTwinSummary(Clauses(Sentence, "Twins agreed").And(Clauses(TwinCaveat, "no files")))
	r.AddNativeRun(Say("a also ran").But("no kills"), []string{"no batches"})
	r.AddUntried("b did not run")
	r.AddFSMUpgrades([]FSMUpgrade{{Verdict: verdict.Held, Clauses: Say("the upgrade held").But("no tests")}})

	const want = "no check failed in 2 steps, but no clock, and b did not run. The upgrade held, but no tests. " +
		"Twins agreed; but no files. a also ran, but no kills"
	if got := r.Summary; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
