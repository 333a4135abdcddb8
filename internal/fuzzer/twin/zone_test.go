package twin

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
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
		})
	}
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
