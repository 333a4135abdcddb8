package check

import (
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

// Grounds collects the reasons why a run's judgement cannot be Agreed. Runs with and without faults both derive their
// judgement from it.
type Grounds struct {
	// Broken describes the violations that were found, and Open the checks that could not be decided.
	Broken, Open []string
}

// Judge returns Violation if g.Broken has entries, otherwise Undecided if g.Open has entries, and otherwise Agreed.
// reasons joins the entries that decided the judgement.
func (g Grounds) Judge() (j verdict.Verdict, reasons string) {
	switch {
	case len(g.Broken) > 0:
		return verdict.Violation, strings.Join(g.Broken, "; ")
	case len(g.Open) > 0:
		return verdict.Undecided, strings.Join(g.Open, "; ")
	}
	return verdict.Agreed, ""
}
