package check

import "strings"

// Grounds are the reasons against calling a run agreed, each in words. Runs with and without faults are judged by them.
type Grounds struct {
	// Broken is what did not hold, Open what could not be checked.
	Broken, Open []string
}

// Judge gives the judgement and its reasons. A violation stands whatever stayed open, and an open question is never rounded up to agreement.
func (g Grounds) Judge() (j Judgement, reasons string) {
	switch {
	case len(g.Broken) > 0:
		return Violated, strings.Join(g.Broken, "; ")
	case len(g.Open) > 0:
		return Undecided, strings.Join(g.Open, "; ")
	}
	return Agreed, ""
}
