package fsmcheck

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/check"
)

// inOrderOfReports puts rows before a violation, which may end the search. Those in its own place follow it, since it
// accounts for them unless it does not recur.
func inOrderOfReports(findings []*finding) []*finding {
	var first, others, last []*finding
	for _, f := range findings {
		showsIt := func(g *finding) bool { return isViolation(g) && g.area == f.area }
		switch {
		case !isRow(f):
			others = append(others, f)
		case slices.ContainsFunc(findings, showsIt):
			last = append(last, f)
		default:
			first = append(first, f)
		}
	}
	return slices.Concat(first, others, last)
}

// reportRow is like report. The other rows of the shortest log share its story, which saves shrinking each.
func (j *judge) reportRow(f *finding) {
	began, isNew := time.Now(), j.ledger.needsStory(f)
	if shrunk := j.confirmAndShrink(f); shrunk != nil {
		for _, one := range append([]*finding{shrunk}, shrunk.related...) {
			// Without shrinking, a new field would get a long story.
			if one == shrunk || isNew || !j.ledger.needsStory(one) {
				one.shrunkFrom = shrunk.shrunkFrom
				j.ledger.addRow(one, narrator{j.runner}.describeRow(*one))
			}
		}
	}
	j.ledger.update(func() { j.ledger.tableTime += time.Since(began) })
}

// seekConsequence gives the entries before the snapshot of a row to both machines again. Those have written the field,
// so they are the likeliest to read it.
func (j *judge) seekConsequence(f *finding) {
	if f.check.Stage != check.Snapshots || f.script.Cut > longestMix || j.isDone() {
		return
	}

	twice := f.script.UpTo(f.script.Cut)
	for _, e := range twice.Entries {
		twice.Entries = appendAgain(twice.Entries, e, time.Millisecond)
	}

	// The repeated entries may be invalid. Further rows would not be seen once the first is accepted.
	accepted := j.acceptsEntries
	j.acceptsEntries = false
	if f.check.Fits(twice) {
		j.reportAll(slices.DeleteFunc(j.findings(f.check, twice, nil), func(g *finding) bool { return !isViolation(g) }))
	}
	j.acceptsEntries = accepted
	j.resume()
}
