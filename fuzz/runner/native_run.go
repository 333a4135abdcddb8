package runner

import (
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// After the search of a raft.FSM's module, the native judge checks the same machine as native code. This file adds the
// outcome of that native run to the search's result.

// AddNativeRun adds the sentence of a native run that has come to a verdict. Only a result that held shows the
// sentence. tested lists the caveats from metadata.FSM.Untested that the run has tested, and that are therefore
// removed.
func (r *Result) AddNativeRun(sentence Summary, tested []string) {
	// Remove only one copy of each caveat, since another machine may have the same.
	for _, clause := range tested {
		if i := slices.IndexFunc(r.fsmGaps, func(gap Clause) bool { return gap.Text.String() == clause }); i >= 0 {
			r.fsmGaps = slices.Delete(r.fsmGaps, i, i+1)
		}
	}
	r.nativeRunSentences = r.nativeRunSentences.And(sentence.As(Sentence))
	r.extendPass(sentence.As(Sentence))
}

// AddUntried adds a clause about the checks of a native run that has no verdict. The clause becomes a caveat if the
// result held, and otherwise a note.
func (r *Result) AddUntried(clause string) {
	r.lacksNativeVerdict = true
	r.AddNotice(clause)
	r.fsmGaps = r.fsmGaps.But("%s", clause)
	r.extendPass(Clauses(Sentence, clause))
	if r.Verdict != verdict.Held {
		r.Notes = append(r.Notes, display.OneLine("note: "+clause))
	}
}

// AddNotice adds a clause to NativeRunNotice.
func (r *Result) AddNotice(clause string) { r.notices = append(r.notices, display.OneLine(clause)) }

// NativeRunNotice returns the clauses about upgrades, and about the checks that the native judge has left out, or "".
func (r *Result) NativeRunNotice() string {
	var clauses []string
	for _, u := range r.FSMUpgrades {
		clauses = append(clauses, u.Summary)
	}
	return strings.Join(append(clauses, r.notices...), ", and ")
}
