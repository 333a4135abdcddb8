package runner

import (
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// AddNativeRun adds the sentence of a native judge that has come to a verdict on a raft.FSM's module. Only a result
// that held shows it. tested has the clauses of metadata.FSM.Untested that are no longer true.
func (r *Result) AddNativeRun(sentence Summary, tested []string) {
	// Another machine may have the same clause.
	for _, clause := range tested {
		if i := slices.IndexFunc(r.fsmGaps, func(gap Clause) bool { return gap.Text.String() == clause }); i >= 0 {
			r.fsmGaps = slices.Delete(r.fsmGaps, i, i+1)
		}
	}
	r.nativeRunSentences = r.nativeRunSentences.And(sentence.As(Sentence))
	r.extendPass(sentence.As(Sentence))
}

// AddUntried adds a clause about the checks of a native judge that has no verdict. It is a caveat of a result that
// held, and a note of any other.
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
