package twin

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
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

// fieldDiffsText returns the names, the findings and the stories of the field differences of a search.
func fieldDiffsText(t *testing.T, c *Checker) (text string) {
	t.Helper()
	rows, err := c.FieldDiffs(t.Context(), nil, c.engine)
	must(t, err)
	for _, r := range rows {
		if !r.Confirmed {
			t.Fatalf("not confirmed: %s", r.Sentence())
		}
		text += fmt.Sprintln(r.Name, r.Findings, textOf(r.Failure))
	}
	return text
}

func TestLatentDifferencesAreRows(t *testing.T) {
	requireLongRule(t)
	c := machineChecker(t, "counts")
	findings, err := c.Nondeterminism(traceOf(t, c, entries("+a +b")))
	must(t, err)

	// Another worker has the snapshots.
	other := machineChecker(t, "counts")
	findings = append(findings, searchSnapshots(t, other, entries("+a B +b +a"), entries("+c"))...)
	if len(findings) > 0 || other.Counts.overlaps == 0 {
		t.Fatalf("latent differences have ended a check, after %d overlaps: %v", other.Counts.overlaps, findings)
	}

	c.MergeLatent(other)
	wantAll(t, fieldDiffsText(t, c),
		"app-field [clock: changed stats.last] app.Apply depends on the clock (machine.go:",
		"[Restore: lost,kept stats.last] app.Restore",
		"[Restore: gained stats.restores]", "Snapshot: gained stats.snapshots",
		"leaves flags.Busy, stats.applies, stats.last, stats.restores")
}

func TestLatentDifferenceThatASnapshotShowsIsAViolationOfItsOwn(t *testing.T) {
	requireLongRule(t)
	c := machineChecker(t, "counts")
	findings, err := c.Nondeterminism(traceOf(t, c, entries("+a +b N")))
	must(t, err)
	if len(findings) != 1 {
		t.Fatalf("findings: %v", findings)
	}
	wantAll(t, confirmedText(t, c, findings[0].Counterexample), "serial: ")
}

func TestOneOfSeveralSuspectsKeepsItsRow(t *testing.T) {
	found := replayWithRows(t, machineChecker(t, "counts"), entries("+a A"), sequence.ProblemSnapshots)
	wantAll(t, textOf(found[0]), "stats.applies: 1 in the original, 0 after Restore")
	if got := fmt.Sprint(found[0].Findings); got != "[Restore: replies]" {
		t.Errorf("the violation has the findings %s", got)
	}
	if f := found[1].Field; f.Name != "stats.applies" || !f.Suspected || f.After != "0" {
		t.Errorf("the first row is %+v", f)
	}
}

func TestRareFieldGetsAllItsShapes(t *testing.T) {
	requireLongRule(t)
	c := machineChecker(t, "")
	_, err := c.Nondeterminism(traceOf(t, c, entries("Ca")))
	must(t, err)
	searchSnapshots(t, c, entries("+a"), entries("+a"))
	wantAll(t, fmt.Sprint(c.uncoveredFieldDiffs(nil)[1].lines), "Restore: lost,kept machine.cache")
}

func TestWhatALineCovers(t *testing.T) {
	requireLongRule(t)
	for _, c := range []struct{ name, bug, lines, calls, want string }{
		{name: "no snapshot", lines: "clock: changed machine.serial", calls: entries("N"), want: "[clock: serial]"},
		{name: "no getter", bug: "empty", lines: "Restore: lost machine.counts", calls: entries("+a") + `; count ("a")`,
			want: "[Restore: Count]"},
		{name: "no merge", bug: "merges", lines: "Restore: kept machine.counts", calls: entries("+a -a"),
			want: "[Restore: counts]"},
		{name: "no stale cache", lines: "Restore: lost machine.cache; Restore: notes", calls: entries("Ca"),
			want: "[Restore: kept machine.cache]"},
		{name: "all checks", lines: "Restore: notes; late write: changed machine.cache", calls: entries("Ca"), want: "[]"},
		{name: "an outer type", bug: "counts", lines: "clock: machine.stats", calls: entries("+a"), want: "[]"},
		{name: "no buffer", lines: "clock: changed machine.buffer", calls: entries("Fa"), want: "[clock: counts]"},
		{name: "an accepted buffer", lines: "clock: changed machine.buffer; clock: counts", calls: entries("Fa"),
			want: "[]"},
		{name: "a dated snapshot", bug: "dated", lines: "clock: changed stats.last", calls: entries("O"), want: "[]"},
		{name: "no histogram", lines: "clock: order machine.latency", calls: entries("h h"),
			want: "[clock: changed machine.latency]"},
		{name: "no whole type", lines: "clock: machine", calls: entries("N"), want: "[clock: serial]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var lines []accept.Finding
			for line := range strings.SplitSeq(c.lines, "; ") {
				d, err := accept.Parse(line + " // harmless")
				must(t, err)
				lines = append(lines, d.Finding)
			}
			problem := sequence.ProblemSnapshots
			if lines[0].Check == accept.Clock {
				problem = sequence.ProblemNondeterminism
			}

			found := replayedFindings(t, acceptingChecker(t, c.bug, lines), c.calls, problem)
			if got := fmt.Sprint(found); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

func TestViolationComesWithTheRowsOfOtherChecks(t *testing.T) {
	c := machineChecker(t, "")
	findings, err := c.Nondeterminism(traceOf(t, c, entries("Ca N")))
	must(t, err)
	if len(findings) != 1 {
		t.Fatalf("findings: %v", findings)
	}
	wantAll(t, confirmedText(t, c, findings[0].Counterexample), "serial")
	wantAll(t, fieldDiffsText(t, c), "clock: changed machine.cache", "Restore: lost,kept machine.notes")
}

func TestEmptyCollectionHidesNoLaterLoss(t *testing.T) {
	line := accept.Finding{Check: accept.Restore, Subject: "machine.groups", Shapes: accept.Empty}
	c := acceptingChecker(t, "", []accept.Finding{line})
	r, err := c.record(traceOf(t, c, entries("Ga ga")).Steps())
	must(t, err)
	_, err = c.findNew(func() error { return c.runTrial(r, trial{save: 1}, []int{0}) })
	must(t, err)
	wantAll(t, fieldDiffsText(t, c), "[Restore: changed machine.groups]")
}

func TestGuessedGetterEndsNoSearch(t *testing.T) {
	c := machineChecker(t, "empty")
	steps := traceOf(t, c, entries("+a Ea")+`; count ("a")`).Steps()
	for _, want := range []bool{false, true} { // the getter, and then the reply of Apply
		f, _, err := c.Judge(steps, sequence.ProblemSnapshots)
		if must(t, err); f == nil || c.EndsSearch(f) != want {
			t.Fatalf("got %v, want a violation for which EndsSearch is %t", f, want)
		}
	}
}

func TestViolationTakesOnlyTheLineOfItsCheck(t *testing.T) {
	c := machineChecker(t, "")
	_, err := c.replay(traceOf(t, c, entries("O")).Steps(), sequence.ProblemSnapshots)
	must(t, err)
	c.latentPaths["stats.last"] = append(c.latentPaths["stats.last"], "old.last")

	found := replayWithRows(t, c, entries("O Ra"), sequence.ProblemNondeterminism)
	if len(found) != 2 {
		t.Fatalf("got %d failures, want a violation and a row", len(found))
	}
	wantAll(t, fmt.Sprint(found[0].Findings, found[1].Findings, found[1].Field.OtherPaths),
		"[clock: changed stats.last clock: replies] [Restore: lost,kept stats.last] [old.last]")
}

func TestRowsComeWithTheAdviceForAVariable(t *testing.T) {
	c := machineChecker(t, "")
	r := &runner.Result{Verdict: verdict.Violation,
		Violations: replayWithRows(t, c, entries("B $"), sequence.ProblemSnapshots)}
	Totals{c.Program: &c.Counts}.Amend(c.target, r, nil)
	wantAll(t, fmt.Sprint(r.Notes), "does not bring back the package variable")
}

func TestReplayReportsRowsLast(t *testing.T) {
	c := machineChecker(t, "")
	saved := func(commands string) *sequence.Sequence {
		return &sequence.Sequence{Name: commands, Steps: traceOf(t, c, entries(commands)).Steps()}
	}
	result := &runner.Result{Replays: make([]runner.Replay, 2)}
	_, err := c.replayAll(t.Context(), c.engine, []*sequence.Sequence{saved("B N"), saved("B")}, result)
	must(t, err)

	var got []string
	for _, v := range result.Violations {
		got = append(got, v.File)
		if v.Field != nil {
			got = append(got, "(latent)")
		}
	}
	if text := strings.Join(got, ", "); text != "B N, B N, (latent), B, (latent)" {
		t.Errorf("the violations are %s", text)
	}
}
