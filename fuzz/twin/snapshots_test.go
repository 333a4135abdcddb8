package twin

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

func TestSnapshotsThatLoseSomething(t *testing.T) {
	for _, c := range []struct {
		bug, calls string
		want       []string
	}{
		{bug: "counter", calls: `put ("a"); put ("b")`, want: []string{"into a new instance changes the reply of Put",
			"count: 1 in the original, 0 after Restore", "the reply: 2 in the original, 1 after Restore"}},
		{bug: "merges", calls: `put ("a"); delete ("a"); delete ("a")`, want: []string{
			"into an instance that lags changes the reply of Delete", "has applied step 1"}},
		{bug: "merges", calls: `fill (3); delete ("a"); list`, want: []string{"changes the reply of List"}},
		{bug: "index", calls: `put ("a")`, want: []string{"breaks a property", "InvariantIndexed is false"}},
		{bug: "refuses", calls: `put ("a")`, want: []string{"app.Snapshot fails after 1 step: too much"}},
		{bug: "relative", calls: "remember (5); age", want: []string{"changes the reply of Age",
			"It ran 1h0m1s after Snapshot"}},
		{bug: "one read", calls: `put ("a")`, want: []string{"app.Restore fails on its own snapshot", "fewer bytes"}},
	} {
		t.Run(c.bug, func(t *testing.T) {
			checker := mixedChecker(t, c.bug)
			v, err := checker.replay(traceOf(t, checker, c.calls).Steps(), sequence.ProblemSnapshots)
			must(t, err)
			wantAll(t, textOf(v), c.want...)
		})
	}
}

// Restore fills the map in another order, and draws random numbers. That must not be taken for a loss.
func TestNondeterminismIsNotTheSnapshotsFault(t *testing.T) {
	const reversed = `put ("c"); put ("b"); put ("a"); `
	for calls, unstable := range map[string][]string{
		reversed + "list; keys; sum":                   nil,
		reversed + "coin; old_coin; coin; hash (\"\")": nil,
		"fill (12); list; reflect":                     {"Reflect"},
	} {
		c := mixedChecker(t, "")
		v, err := c.replay(traceOf(t, c, calls).Steps(), sequence.ProblemSnapshots)
		must(t, err)
		if v != nil || c.Counts.callsAfterRestore == 0 || !slices.Equal(c.Counts.unstable, unstable) {
			t.Errorf("%s: %+v\n%s", calls, c.Counts, textOf(v))
		}
	}
}

func TestSearchedSnapshot(t *testing.T) {
	requireLongRule(t)
	t.Run("fields alone are a warning", func(t *testing.T) {
		c := mixedChecker(t, "")
		findings := searchSnapshots(t, c, "sum; remember (5); sum", "sum")
		if len(findings) != 1 || !findings[0].Warning {
			t.Fatalf("findings: %v", findings)
		}
		w, err := c.Warning(t.Context(), findings[0].Counterexample)
		must(t, err)
		wantAll(t, textOf(w),
			"app.Restore leaves started different in a new instance; no reply showed that after 1 step")
	})

	t.Run("a generated call shows a loss", func(t *testing.T) {
		c := mixedChecker(t, "counter")
		findings := searchSnapshots(t, c, "sum; fill (5); wait 1s; sum", `put ("z")`)
		i := slices.IndexFunc(findings, func(f Finding) bool { return !f.Warning })
		if i < 0 {
			t.Fatalf("findings: %v", findings)
		}
		v, err := c.Violation(t.Context(), findings[i].Counterexample, c.engine)
		must(t, err)
		if !v.Confirmed || v.Steps != 2 {
			t.Errorf("confirmed: %v, for %s", v.Confirmed, textOf(v))
		}
	})
}

func TestBothSidesGoOnAtTheTimeOfRestore(t *testing.T) {
	c := mixedChecker(t, "logs")
	soon := timeOf(c.original.start).Add(time.Minute).Unix()
	wantReplay(t, c, sequence.ProblemSnapshots, fmt.Sprintf("fill (1); expired (%d)", soon), "")
	if !c.restoreReadsClock {
		t.Error("no Restore was delayed")
	}
}

func TestSnapshotMayFailBeforeTheFirstChange(t *testing.T) {
	c := mixedChecker(t, "not yet")
	wantReplay(t, c, sequence.ProblemSnapshots, `delete ("a"); put ("a"); list`, "")
	wantAll(t, verdictOf(c, snapshots).Summary, "Snapshot fails before the first change")
	wantReplay(t, c, sequence.ProblemSnapshots, "remember (5)", "Snapshot fails after 1 step: nothing to save")
}

func TestOnlyALocalListMayChangeItsOrder(t *testing.T) {
	const join, enqueue = `join ("b"); join ("a"); `, `enqueue ("b"); enqueue ("a"); `
	c := mixedChecker(t, "sorts")
	for calls, want := range map[string]string{
		join + "members":               "",
		join + "remember (5); members": "",
		enqueue + "queued":             "changes the reply of Queued",
		join + enqueue + "queued":      "changes the reply of Queued",
	} {
		wantReplay(t, c, sequence.ProblemSnapshots, calls, want)
	}
	wantAll(t, verdictOf(c, snapshots).Summary, "another order in Members was guessed to come from local fields")
}
