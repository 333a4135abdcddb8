package runner

import (
	"slices"

	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// Supplement says what the native judge has added to the test of a raft.FSM's module.
type Supplement struct {
	// Ran is set if the judge has come to a verdict. Text then is a sentence without a full stop, and otherwise a clause
	// that says what was not tried.
	Ran  bool
	Text string
	// Caveat is a clause about what a judge that has run has left out, or "". Text includes it.
	Caveat string
	// Tested has the clauses of metadata.FSM.Untested that are no longer true.
	Tested []string
}

// AddSupplement puts s into the summary and the headline of a result that held. Any other result gets a note, unless
// the judge has run.
func (r *Result) AddSupplement(s Supplement) {
	s.Text = display.OneLine(s.Text)
	r.supplements = append(r.supplements, s)

	// Another machine may have the same clause.
	for _, clause := range s.Tested {
		if i := slices.IndexFunc(r.fsmGaps, func(gap wording.Text) bool { return gap.String() == clause }); i >= 0 {
			r.fsmGaps = slices.Delete(r.fsmGaps, i, i+1)
		}
	}
	if !s.Ran {
		r.fsmGaps = append(r.fsmGaps, wording.Verbatim(s.Text))
	}

	switch {
	case r.Verdict == Held && r.WithoutModule:
		r.Summary += ". " + s.Text
	case r.Verdict == Held:
		r.summary = r.heldSummary()
		r.Summary = r.summary.String()
	case !s.Ran:
		r.addNote(wording.Verbatim("note: " + s.Text))
	}
}

// SupplementNotice returns the clauses about upgrades, and about what the native judge has not tried, or "".
func (r *Result) SupplementNotice() string {
	var clauses []wording.Text
	for _, u := range r.FSMUpgrades {
		clauses = append(clauses, wording.Verbatim(u.Summary))
	}
	for _, s := range r.supplements {
		if !s.Ran {
			clauses = append(clauses, wording.Verbatim(s.Text))
		} else if s.Caveat != "" {
			clauses = append(clauses, wording.Verbatim(display.OneLine(s.Caveat)))
		}
	}
	return wording.Join(clauses, ", and ").String()
}

// Overrule gives r another verdict, with the reason for it.
func (r *Result) Overrule(v Verdict, reason wording.Text) {
	r.Verdict = v
	r.summary = reason.Escaped()
	r.Summary = r.summary.String()
}
