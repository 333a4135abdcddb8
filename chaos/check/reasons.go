package check

import "strings"

// Grounds lists the reasons why a run did not agree. It decides the judgement of runs with and without faults.
type Grounds struct {
	// Broken is what did not hold, Open what could not be checked.
	Broken, Open []string
}

// Judge returns the judgement and its reasons. A violation takes precedence over open checks, and any open check
// prevents agreement.
func (g Grounds) Judge() (j Judgement, reasons string) {
	switch {
	case len(g.Broken) > 0:
		return Violated, strings.Join(g.Broken, "; ")
	case len(g.Open) > 0:
		return Undecided, strings.Join(g.Open, "; ")
	}
	return Agreed, ""
}
