package check

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

func TestAnInspectionThatIsNeverAnsweredLeavesTheRunUndecided(t *testing.T) {
	l := load(t, "testdata/bad/inspection.wrong-answer.jsonl")
	e := &l.Events[slices.IndexFunc(l.Events, func(e history.Event) bool { return e.Kind == history.Inspected })]
	for outcome, want := range map[history.Outcome]verdict.Verdict{history.OK: verdict.Agreed,
		history.Unknown: verdict.Undecided} {
		e.Outcome = outcome
		v := Judge(t.Context(), l, Config{})
		if v.Judgement != want || strings.Contains(v.Sentence, "no replica answered") != (want == verdict.Undecided) {
			t.Errorf("outcome %s: %s", outcome, v.Sentence)
		}
	}
}
