package walk

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// Caveats returns the verdict's clauses about the logs and goals that walks have found, but that the checks have had no
// time for. All jobs must have ended.
func (f *Frontier) Caveats() (caveats []string) {
	statements := 0
	for n, b := range f.program.Blocks {
		if f.goals[n].judged == BasicChecks {
			statements += b.Statements
		}
	}
	if statements > 0 {
		caveats = append(caveats, fmt.Sprintf("the search ended before %s had met every check",
			display.Count(uint64(statements), "reached statement")))
	}
	if n := len(f.suspects) + len(f.failures); n > 0 {
		caveats = append(caveats, fmt.Sprintf("the search ended before it had judged %s in which Apply "+
			"failed, or read the clock or random numbers",
			display.Count(uint64(n), "generated log")))
	}
	if n := len(f.seeds) + len(f.stale); n > 0 {
		caveats = append(caveats, fmt.Sprintf("the search ended before it had used %s of earlier searches",
			display.Count(uint64(n), "log")))
	}
	return caveats
}

// Suspects counts the unjudged logs that end with a new read of the clock or of random numbers, a new failure that may
// be a violation, or a new difference between versions. All jobs must have ended.
func (f *Frontier) Suspects() int { return len(f.suspects) }

// Walked counts the commands that walks have tried.
func (f *Frontier) Walked() (n uint64) {
	f.update(func() { n = f.walked })
	return n
}
