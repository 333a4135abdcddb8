package twin

import (
	"os"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// The files stand for the two options of twins in version 3 of the format. They must never be written again.
func TestStoredSequencesStillFail(t *testing.T) {
	target := mixedTarget(t, "counter")
	var sequences []*sequence.Sequence
	for _, name := range []string{"testdata/version3-nondeterminism.txt", "testdata/version3-snapshots.txt"} {
		text, err := os.ReadFile(name)
		must(t, err)
		s, err := target.Parse(name, text)
		must(t, err)
		sequences = append(sequences, s)
	}

	// The target names no check, so only the files' options can start twins.
	result, err := Replay(t.Context(), target, sequences)
	must(t, err)
	if result.Verdict != verdict.Violation || len(result.Violations) != 2 {
		t.Fatalf("%s: %s", result.Verdict, result.Summary)
	}
	wantAll(t, textOf(result.Violations[0]), "app.Range depends on map order")
	wantAll(t, textOf(result.Violations[1]), "app.Restore of a snapshot into a new instance changes the reply of Put")
}

func TestJudgeNamesARunThatWasCut(t *testing.T) {
	c := mixedChecker(t, "")
	for _, problem := range []sequence.Problem{sequence.ProblemNondeterminism, sequence.ProblemSnapshots} {
		for calls, cut := range map[string]bool{"fill (1)": false, "fill (1); wait 2500000h; coin": true} {
			f, gap, err := c.Judge(traceOf(t, c, calls).Steps(), problem)
			must(t, err)
			if f != nil || (gap != "") != cut {
				t.Errorf("%s in %s: the failure is %v, and the gap %q", problem, calls, f, gap)
			}
		}
	}
}
