package fsmcheck

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/walk"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// inOrderOfReports puts rows before a violation, which may end the search. Those in its own place follow it, since it
// accounts for them unless it does not recur.
func inOrderOfReports(findings []*finding) []*finding {
	var first, others, last []*finding
	for _, f := range findings {
		showsIt := func(g *finding) bool { return isViolation(g) && g.area == f.area }
		switch {
		case !isFieldDiff(f):
			others = append(others, f)
		case slices.ContainsFunc(findings, showsIt):
			last = append(last, f)
		default:
			first = append(first, f)
		}
	}
	return slices.Concat(first, others, last)
}

// reportFieldDiff is like report. The other rows of the shortest log share its story, which saves shrinking each.
func (j *judge) reportFieldDiff(f *finding) {
	began, isNew := time.Now(), j.ledger.needsStory(f, j.job.name)
	if shrunk := j.confirmAndShrink(f); shrunk != nil {
		for _, one := range append([]*finding{shrunk}, shrunk.related...) {
			// Without shrinking, a new field would get a long story.
			if one == shrunk || isNew || !j.ledger.needsStory(one, j.job.name) {
				one.shrunkFrom = shrunk.shrunkFrom
				j.ledger.addFieldDiff(one, narrator{j.runner}.describeFieldDiff(*one))
			}
		}
	}
	j.ledger.update(func() { j.ledger.fieldDiffTime += time.Since(began) })
}

// consequenceTries is the number of logs in which each field and check gets seekConsequence.
const consequenceTries = 2

// seekConsequence tries further scripts in a check, if memory has differed in its run. That may be nil.
func (j *judge) seekConsequence(c *check.Check, s script, run *runResult) {
	isShortRestore := run != nil && c.Stage == check.Snapshots && s.Cut <= fsmlog.LongestMix
	if !isShortRestore || j.isDone() || !j.ledger.maySeek(run.suspects) {
		return
	}

	// Repeated entries may be invalid, and another seed would not see the rows that only these scripts cause.
	accepted := j.entriesKnownGood
	j.entriesKnownGood = false
	for _, next := range revealingScripts(c, s) {
		if c.Fits(next) && !j.isDone() {
			j.reportAll(slices.DeleteFunc(j.findingsOf(c, next, nil), func(f *finding) bool { return !isViolation(f) }))
			j.clearAbandoned()
		}
	}
	j.entriesKnownGood = accepted
}

// revealingScripts returns the scripts in which a difference at the cut of s is likeliest to have a consequence.
func revealingScripts(c *check.Check, s script) []script {
	// The entries that have written a field often read it too.
	twice := s.UpTo(s.Cut)
	for _, e := range twice.Entries {
		twice.Entries = fsmlog.AppendAgain(twice.Entries, e, time.Millisecond)
	}
	scripts := []script{twice}

	// A Snapshot that changes memory may reuse its work. One entry can forget to discard that, and the next hide it.
	for n := 2; c.Accept == accept.Snapshot && n <= min(len(s.Entries), walk.UsualSteps); n++ {
		scripts = append(scripts, fsmlog.Placed(s.Entries[:n:n], fsmlog.Places{Snapshot: n - 1}))
	}
	return scripts
}

// maySeek counts a try for each field that has a row or a line with shapes, and reports whether any had one left.
func (l *ledger) maySeek(suspects []*finding) (may bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	keys := map[defectKey]bool{}
	for _, f := range suspects {
		if isFieldDiff(f) && (f.isAccepted || l.fieldTable.has(f.field.name)) {
			keys[defectKey{check: f.check.Name, area: f.field.name}] = true
		}
	}

	for key := range keys {
		l.consequenceSearches[key]++
		may = may || l.consequenceSearches[key] <= consequenceTries
	}
	return may
}
