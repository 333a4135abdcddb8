package fsmcheck

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

const referencePage = "../../../docs/reference/raft-fsm.md"

var updateReference = flag.Bool("update", false, "rewrite the generated tables of "+referencePage)

// TestReference checks that the manual has every check, with the severities that package policy gives it.
func TestReference(t *testing.T) {
	got, err := os.ReadFile(referencePage)
	if err != nil {
		t.Fatal(err)
	}

	want := withTable(t, string(got), "comparisons", comparisonTable())
	want = withTable(t, want, "failures", failureTable(t))
	want = withTable(t, want, "upgrades", upgradeTable(t))

	if *updateReference {
		if err := os.WriteFile(referencePage, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(got) != want {
		t.Errorf("%s is out of date: run go generate ./cmd/cluster", referencePage)
	}
}

// withTable replaces a generated part of a page. The first row is the header.
func withTable(t *testing.T, page, name string, rows [][]string) string {
	begin, end := "<!-- generated: "+name+" -->\n", "<!-- end -->"
	part := regexp.MustCompile("(?s)" + begin + ".*?" + end)
	if !part.MatchString(page) {
		t.Fatalf("the page has no %s", begin)
	}

	var lines []string
	for _, row := range rows {
		if line := "| " + strings.Join(row, " | ") + " |\n"; !slices.Contains(lines, line) { // variants of one check
			lines = append(lines, line)
		}
	}
	lines = slices.Insert(lines, 1, strings.Repeat("|---", len(rows[0]))+"|\n")
	return part.ReplaceAllLiteralString(page, begin+"\n"+strings.Join(lines, "")+"\n"+end)
}

func comparisonTable() [][]string {
	var checks []*check.Check
	for _, source := range protocol.Sources {
		checks = append(checks, check.Twin(session.InApply, protocol.Site{Source: source}, 1))
	}
	checks = append(checks, check.All...)
	checks = append(checks, check.TwoRestarts, check.Plan{}.Check(),
		check.Plan{FailsWrite: true, RestartsLater: true}.Check())

	rows := [][]string{{"name", "finding", "in output", "in a database", "only in memory"}}
	for _, c := range checks {
		if c.Other == nil {
			continue // failureTable has it
		}

		// A report names the fault before the headline.
		finding := c.Headline
		if c.Has(policy.AfterFault) {
			finding = "after a " + c.Name + ", " + finding
		}

		output := resultText(policy.Output, c.Traits...)
		database := resultText(policy.Memory, append(slices.Clip(c.Traits), policy.InDatabase)...)
		if database == output && strings.Contains(output, ";") {
			database = "as in output"
		}
		rows = append(rows, []string{codeSpan(c.Accept), finding, output, database, resultText(policy.Memory, c.Traits...)})
	}
	return rows
}

// failureTable has the findings of a single run. Their reports begin with the failure's own text, so the descriptions
// stand here.
func failureTable(t *testing.T) [][]string {
	rows := [][]string{{"name", "finding", "result"}}
	add := func(name accept.Check, text string, subject policy.Subject, facts ...policy.Fact) {
		rows = append(rows, []string{codeSpan(name), text, resultText(subject, facts...)})
	}

	add(accept.Property, "a property does not hold", policy.Failure)
	add(accept.Failure, "a snapshot, Restore or a restart fails, or the machine deadlocks", policy.Failure)
	add(accept.Failure, "Persist drops the error of the sink's Close", policy.Failure, policy.DroppedCloseError)
	add(accept.ChangedEntry, "the machine changes Log.Data, which raft may still send to followers", policy.Failure)
	add(accept.Panic, "a command panics", policy.Failure, policy.PanicAtNewEntry)
	add(accept.Panic, "a change of members panics, whatever their names", policy.Failure,
		policy.PanicAtNewEntry, policy.AtConfiguration, policy.AnyMembers)
	add(accept.Overtaken, "a command has a runtime error, but would have succeeded earlier in its log", policy.Failure,
		policy.PanicAtNewEntry, policy.RuntimeError, policy.Overtaken)
	add(accept.Persist, "a snapshot holds later entries that are harmless to repeat, and Persist takes no lock",
		policy.LiveSnapshot)
	add(accept.Persist, "the same, but Persist takes a lock", policy.LiveSnapshot, policy.PersistMayLock)
	add(accept.Race, "Persist or Release races with Apply or Restore, outside test files", policy.Race,
		policy.RaftOverlaps)
	add(accept.Race, "any other race, such as a getter's", policy.Race)

	for _, c := range check.All {
		switch {
		case c.Other != nil, c.Base.Properties != 0:
		case c.Name == string(accept.LiveState):
			add(accept.LiveState, "a later entry changes a result of Apply or of a getter", policy.Failure, c.Traits...)
		case c.Headline != "":
			add(c.Accept, "Apply "+c.Headline, policy.Failure, c.Traits...)
		default:
			t.Errorf("the check %q has no description for the manual", c.Name)
		}
	}
	return rows
}

func upgradeTable(t *testing.T) [][]string {
	rules := []*upgradeRule{
		outcomeChanges, oldLogFails, oldSnapshotFails, upgradedFails, oldDataIsInvalid, dataIsLost, stateDiffers,
		repliesDiffer, statesDrift, effectDiffers, oldDiskDiffers, killedStartDiffers, killedOldDiffers, rollbackFails,
		rollbackDiffers, valueIsLost, replyChanges, newStateDiffers, emptyStateDiffers, encodingDiffers,
		oldDiskMayDiffer,
		newIsStricter, newEntryFails,
	}
	source, err := os.ReadFile("upgrade_rule.go")
	if n := strings.Count(string(source), "&upgradeRule{"); err != nil || n != len(rules) {
		t.Fatalf("upgrade_rule.go declares %d rules, but %d are listed here (error: %v)", n, len(rules), err)
	}

	rows := [][]string{{"name", "finding", "result"}}
	for _, r := range rules {
		result := conditionalText(func(condition policy.Fact) policy.Severity {
			x := upgradeTrial{versionPair: &versionPair{
				search: &upgradeSearch{failOnRollback: condition == policy.FailOnRollback}}}
			return x.severityOf(&mismatch{rule: r}, condition == policy.FailOnDifferences)
		})
		finding := r.headline
		if r == effectDiffers {
			finding += ", and the old one has no snapshots"
		}
		rows = append(rows, []string{codeSpan(r.check), finding, result})
	}
	return rows
}

// resultText describes the severity of an observation, below the ceiling of its check.
func resultText(subject policy.Subject, given ...policy.Fact) string {
	return conditionalText(func(condition policy.Fact) policy.Severity {
		facts := policy.Facts{condition: true}
		for _, f := range given {
			facts[f] = true
		}
		return min(policy.Classify(policy.Observation{Subject: subject, Facts: facts}),
			policy.Classify(policy.Observation{Subject: policy.Ceiling, Facts: facts}))
	})
}

// userConditions are the facts that follow from a user's flags and source.
var userConditions = []policy.Fact{policy.FailOnPanics, policy.FailOnRaces,
	policy.FailOnDifferences, policy.FailOnRollback, policy.CallsBarrier, policy.TakesConfigurations,
	policy.CallsRestore, policy.HeldBySnapshots}

// conditionalText describes a default severity, and the conditions that raise it.
func conditionalText(severityIf func(policy.Fact) policy.Severity) string {
	usual := severityIf("")
	text := severityWord(usual)

	last := usual
	for _, condition := range userConditions {
		switch raised := severityIf(condition); raised {
		case usual:
		case last:
			text += " or " + string(condition)
		default:
			text += fmt.Sprintf("; %s if %s", severityWord(raised), condition)
			last = raised
		}
	}
	return regexp.MustCompile(`if (--fail-on \S+) is set`).ReplaceAllString(text, "with `$1`")
}

func severityWord(s policy.Severity) string {
	if s == policy.Deferred {
		return "row"
	}
	return s.String()
}

func codeSpan(name accept.Check) string { return "`" + string(name) + "`" }
