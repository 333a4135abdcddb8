package twin

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// acceptingChecker is machineChecker for a machine with directives for the findings.
func acceptingChecker(t *testing.T, bug string, findings []accept.Finding) *Checker {
	target := targetOf(t, machineModule, `(opt "`+bug+`")`)
	a := target.Apps[0]
	for _, f := range findings {
		a.FSM.Accepted = append(a.FSM.Accepted, accept.Directive{Finding: f})
	}
	a.Accepted = accept.NewSet(a.FSM.Accepted)
	return checkerOf(t, target)
}

// Each round accepts the findings of the earlier ones. The next must then show, and at last none.
func TestAcceptedFindingsHideNoOthers(t *testing.T) {
	requireLongRule(t)
	const sources, snapshots = sequence.ProblemNondeterminism, sequence.ProblemSnapshots
	for _, c := range []struct {
		name, bug, calls string
		problem          sequence.Problem
		rounds           []string
	}{
		{name: "a field, a reply and a variable", calls: entries("Ca Ra Ua"), problem: sources,
			rounds: []string{"[clock: changed machine.cache clock: replies]", "[clock: users]"}},
		{name: "another check of one field", calls: entries("+c +b +a * &a"), problem: sources,
			rounds: []string{"[map order: counts]", "[late write: counts]"}},
		{name: "a getter", bug: "empty", calls: entries("+a") + `; count ("a")`, problem: snapshots,
			rounds: []string{"[Restore: lost machine.counts Restore: Count]"}},
		{name: "a late Persist", bug: "live", calls: entries("+a +a"), problem: snapshots,
			rounds: []string{"[Persist: counts]"}},
		{name: "Snapshot fails", bug: "nil", calls: entries("+a"), problem: snapshots,
			rounds: []string{"[failure: Snapshot]"}},
		{name: "Persist fails", bug: "cancels", calls: entries("+a"), problem: snapshots,
			rounds: []string{"[failure: Persist]"}},
		{name: "latent differences", bug: "counts", calls: entries("+a"), problem: sources,
			rounds: []string{"[clock: changed stats.last]"}},
		{name: "a later field", bug: "resets", calls: entries("Ca L"), problem: snapshots, rounds: []string{
			"[Restore: lost machine.cache Restore: lost,kept machine.flags.Busy Restore: lost machine.notes]"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			var accepted []accept.Finding
			for _, want := range append(c.rounds, "[]") {
				checker := acceptingChecker(t, c.bug, accepted)
				found := replayedFindings(t, checker, c.calls, c.problem)
				if got := fmt.Sprint(found); got != want {
					t.Fatalf("with %v accepted: got %s, want %s", accepted, got, want)
				}
				if _, unused := checker.app.Accepted.Split(); unused != nil {
					t.Errorf("%v do not count as used", unused)
				}
				accepted = append(accepted, found...)
			}
		})
	}
}

func replayedFindings(t *testing.T, c *Checker, calls string, problem sequence.Problem) []accept.Finding {
	var findings []accept.Finding
	for _, v := range replayWithRows(t, c, calls, problem) {
		findings = append(findings, v.Findings...)
	}
	return findings
}

func TestAKnownClockDoesNotHideASecond(t *testing.T) {
	requireLongRule(t)
	c := machineChecker(t, "")
	result := &runner.Result{}
	for range 3 {
		findings, err := c.Nondeterminism(traceOf(t, c, entries("N Ra")))
		must(t, err)
		for _, f := range findings {
			v, err := c.Violation(t.Context(), f.Counterexample, c.engine)
			must(t, err)
			result.Violations = append(result.Violations, v)
		}
	}

	result.Arrange()
	if v := result.Violations; len(v) != 2 || !v[1].Confirmed || v[0].Cause == v[1].Cause {
		t.Errorf("got %d violations, want two with their own lines", len(v))
	}
}

func TestOnlyAFailureThatNeedsGeneratedEntriesSaysSo(t *testing.T) {
	requireLongRule(t)
	for given, want := range map[string]string{"Nlong": "[]", "+b": "[1]"} {
		c := machineChecker(t, "")
		c.target.AddGiven(&sequence.Sequence{Steps: traceOf(t, c, entries(given)).Steps()})
		findings, err := c.Nondeterminism(traceOf(t, c, entries("+a +b Nlong")))
		must(t, err)
		v, err := c.Violation(t.Context(), findings[0].Counterexample, c.engine)
		must(t, err)

		if got := fmt.Sprint(v.Generated); got != want {
			t.Errorf("with %s given, the generated steps are %s, want %s:\n%s", given, got, want, textOf(v))
		}
	}
}

func TestABinaryEntryIsQuoted(t *testing.T) {
	text := replayMachine(t, machineChecker(t, ""), entries(`C\00\01`), sequence.ProblemNondeterminism)
	if !strings.Contains(text, `Apply("C\x00\x01")`) {
		t.Errorf("the entry is not quoted in:\n%s", text)
	}
}

// A search records its tests after twins have copied the target.
func TestRecordedEntriesAreGivenOnTwins(t *testing.T) {
	target := targetOf(t, machineModule, `(opt "")`)
	c := checkerOf(t, target)
	step := traceOf(t, c, entries("+a")).Step
	target.Apps[0].UseRecorded([][]byte{step.Arg})
	if c.target.IsGenerated(step) {
		t.Error("a recorded entry counts as generated")
	}
}

// --fail-on traps must not blame the invalid entries in a corpus, even in a replay.
func TestEntriesOfAGeneratedFileAreNotGiven(t *testing.T) {
	c := machineChecker(t, "")
	step := traceOf(t, c, entries("+a")).Step
	text := c.target.Format(&sequence.Sequence{Steps: []sequence.Step{step}}, nil)

	for _, name := range []string{sequence.GeneratedName(text), "renamed.txt"} {
		path := filepath.Join(t.TempDir(), name)
		must(t, os.WriteFile(path, text, 0o666))
		saved, err := c.target.ReadFile(path)
		must(t, err)

		c.target.AddGiven(saved)
		if got := c.target.IsGenerated(step); got == (name == "renamed.txt") {
			t.Errorf("the entry of %s is generated: %t", name, got)
		}
	}
}
