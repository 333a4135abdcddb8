package twin

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

func plan(offset string) string { return `plan ("2030-01-01T00:00:00` + offset + `")` }

func TestParsedTimeIsOneValueInAllZones(t *testing.T) {
	for _, c := range []struct{ name, bug, calls string }{
		{name: "the offset of the original", calls: plan("+00:00") + "; due_hour"},
		{name: "the offset of a twin", calls: plan("+13:30") + "; due_hour"},
		{name: "parsed before the window", calls: plan("+00:00") + strings.Repeat("; due_hour", Window+1)},
		{name: "parsed by New", bug: "planned", calls: "due_hour"},
	} {
		t.Run(c.name, func(t *testing.T) {
			checker := mixedChecker(t, c.bug)
			for range 2 { // only the second search has a window
				findings, err := checker.Nondeterminism(traceOf(t, checker, c.calls))
				must(t, err)
				if len(findings) > 0 {
					t.Fatalf("findings: %v", findings)
				}
			}
			if names := checker.Counts.localTimes; len(names) > 0 {
				t.Errorf("times with equal offsets are named: %v", names)
			}
		})
	}
}

func TestVerdictNamesTimesInTheLocalZone(t *testing.T) {
	c := mixedChecker(t, "")
	findings, err := c.Nondeterminism(traceOf(t, c, plan("+02:00")+"; localize; due_time; unix (5)"))
	must(t, err)
	if len(findings) > 0 {
		t.Fatalf("findings: %v", findings)
	}

	result := verdictOf(c, sequence.Set[sequence.Problem]{sequence.ProblemNondeterminism})
	wantAll(t, result.Summary, "times in time.Local have each host's offset", "): due, replies of Unix")
}

func TestWhatAZoneChangesLaterShows(t *testing.T) {
	c := mixedChecker(t, "")
	wantReplay(t, c, sequence.ProblemNondeterminism, plan("+00:00")+"; due_zone", "DueZone depends on the time zone")

	localized := plan("Z") + "; localize" + strings.Repeat("; due_hour", Window+1)
	for i, calls := range []string{"sum", localized} {
		findings, err := c.Nondeterminism(traceOf(t, c, calls))
		must(t, err)
		if len(findings) != i {
			t.Fatalf("want %d findings, got %v", i, findings)
		}
	}
}

func TestRestoreInAnotherZone(t *testing.T) {
	const reads = "; due_hour; due; due_time; due_text"
	for _, c := range []struct{ name, format, calls, want string }{
		{name: "an hour", format: "Unix", calls: plan("Z") + "; due_hour", want: "in the time zone UTC+13:30"},
		{name: "a text", format: "Unix", calls: plan("Z") + "; due_text", want: "changes the reply of DueText"},

		{name: "only the instant is used", format: "Unix", calls: plan("Z") + "; due_time; due"},
		{name: "the original depends on the zone too", format: "Unix", calls: plan("Z") + "; localize" + reads},
		{name: "UTC", format: "Unix in UTC", calls: plan("Z") + reads + "; hour (0)"},
		{name: "JSON", calls: plan("+00:00") + reads + "; " + plan("+13:30") + reads},
		{name: "gob", format: "gob", calls: plan("+00:00") + reads + "; " + plan("-11:30") + reads},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.want == "" && c.format != "" {
				requireLongRule(t)
			}
			checker := mixedChecker(t, c.format)
			wantReplay(t, checker, sequence.ProblemSnapshots, c.calls, c.want)
			if !checker.restoredReadsZone || len(checker.Counts.unstable) > 0 {
				t.Errorf("no other zone was tried, or replies were not judged: %+v", checker.Counts)
			}
		})
	}
}

// Each field of a raft.FSM counts. Its time is in UTC, and in the host's zone after Restore.
func TestMachineIsRestoredInAnotherZone(t *testing.T) {
	c := machineChecker(t, "")
	wantReplay(t, c, sequence.ProblemSnapshots, entries("D W D W"), "")
	wantAll(t, verdictOf(c, snapshots).Summary, "times in replies of Apply have the host's offset")
	wantReplay(t, c, sequence.ProblemSnapshots, entries("D Ha"), "changes what a later Apply stores in counts")
}
