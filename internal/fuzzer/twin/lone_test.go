package twin

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/runner"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
)

func confirmedText(t *testing.T, c *Checker, f *runner.Counterexample) string {
	t.Helper()
	if f == nil {
		t.Fatal("no finding")
	}
	v, err := c.Violation(t.Context(), f, c.engine)
	must(t, err)
	if !v.Confirmed {
		t.Errorf("not confirmed: %s", textOf(v))
	}
	return textOf(v)
}

func TestLoneValuesAreOneFinding(t *testing.T) {
	skipRuleIfShort(t)
	c := machineChecker(t, "counts")
	findings, err := c.Nondeterminism(traceOf(t, c, entries("+a +b")))
	must(t, err)

	// Another worker has the snapshots.
	other := machineChecker(t, "counts")
	findings = append(findings, searchSnapshots(t, other, entries("+a B +b +a"), entries("+c"))...)
	if len(findings) > 0 || other.Counts.overlaps == 0 {
		t.Fatalf("lone values have ended a check, after %d overlaps: %v", other.Counts.overlaps, findings)
	}

	wantAll(t, confirmedText(t, c, c.Lone(other)), "app.Apply depends on the clock (machine.go:",
		"stats.last depends on the clock", "stats.snapshots is changed by a snapshot",
		"stats.restores differs after Restore", "save them in Snapshot",
		"//lockstep:local machine.flags stats.applies stats.last stats.restores stats.snapshots\n")
}

func TestLoneValueThatASnapshotShowsIsAViolationOfItsOwn(t *testing.T) {
	skipRuleIfShort(t)
	c := machineChecker(t, "counts")
	findings, err := c.Nondeterminism(traceOf(t, c, entries("+a +b N")))
	must(t, err)
	if len(findings) != 1 {
		t.Fatalf("findings: %v", findings)
	}
	wantAll(t, confirmedText(t, c, findings[0].Counterexample), "serial: ")
	wantAll(t, confirmedText(t, c, c.Lone()), "local stats.applies stats.last stats.restores stats.snapshots\n")
}

func TestLoneValueThatAReplyShowsIsNotOfferedAsAStatistic(t *testing.T) {
	c := machineChecker(t, "counts")
	wantReplay(t, c, sequence.ProblemSnapshots, entries("+a A"), "stats.applies: 1 in the original, 0 after Restore")
	for _, f := range c.unshownLone() {
		if f.Field == "stats.applies" {
			t.Error("it is among the lone values")
		}
	}
}

func TestViolationNamesTheFieldsOfOtherChecks(t *testing.T) {
	c := machineChecker(t, "")
	findings, err := c.Nondeterminism(traceOf(t, c, entries("Ca")))
	must(t, err)
	if len(findings) != 1 {
		t.Fatalf("findings: %v", findings)
	}
	wantAll(t, confirmedText(t, c, findings[0].Counterexample), "cache", "differ between replicas too: notes.")
}

func TestReplayReportsLoneValuesOnceAndLast(t *testing.T) {
	c := machineChecker(t, "counts")
	saved := func(commands string) *sequence.Sequence {
		return &sequence.Sequence{Name: commands, Steps: traceOf(t, c, entries(commands)).Steps()}
	}
	result := &runner.Result{Replays: make([]runner.Replay, 2)}
	_, err := c.replayAll(t.Context(), c.engine, []*sequence.Sequence{saved("+a N"), saved("+a")}, result)
	must(t, err)

	var got []string
	for _, v := range result.Violations {
		got = append(got, v.File)
		if strings.Contains(textOf(v), "only statistics") {
			got = append(got, "(lone)")
		}
	}
	if text := strings.Join(got, ", "); text != "+a N, +a N, (lone), +a, (lone)" {
		t.Errorf("the violations are %s", text)
	}
}
