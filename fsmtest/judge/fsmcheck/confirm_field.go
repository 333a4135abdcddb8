package fsmcheck

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/walk"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// A field difference is a field that differs in memory between the two runs of a check, while no reply or snapshot
// shows it. It may be a harmless cache, or lost data. This file reports such differences, and runs further scripts that
// may turn one into a violation by showing a consequence.

// inOrderOfReports sorts findings for reporting. Field differences come first, since a violation may end the search.
// But a field difference in the area of a violation comes last: the violation accounts for it, unless the violation
// does not recur.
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

// reportFieldDiff is like report, for a field difference. Other field differences in the shrunk script are reported
// with the same script, which saves shrinking each of them.
func (j *judge) reportFieldDiff(f *finding) {
	began, isNew := time.Now(), j.ledger.needsStory(f, j.job.name)
	if shrunk := j.confirmAndShrink(f); shrunk != nil {
		for _, one := range append([]*finding{shrunk}, shrunk.related...) {
			// If the table has the field of f already, the script was not shrunk. A new field then waits for its own
			// report, so that it does not get a long script.
			if one == shrunk || isNew || !j.ledger.needsStory(one, j.job.name) {
				one.shrunkFrom = shrunk.shrunkFrom
				j.ledger.addFieldDiff(one, narrator{j.runner}.describeFieldDiff(*one))
			}
		}
	}
	j.ledger.update(func() { j.ledger.fieldDiffTime += time.Since(began) })
}

// consequenceTries is the number of logs in which seekConsequence runs for each pair of a field and a check.
const consequenceTries = 2

// seekConsequence runs a check of snapshots on further scripts, if its other run had a field difference. run is that
// other run, or nil.
func (j *judge) seekConsequence(c *check.Check, s script, run *runResult) {
	isShortRestore := run != nil && c.Stage == check.Snapshots && s.SnapshotAt <= fsmlog.LongestMix
	if !isShortRestore || j.isDone() || !j.ledger.maySeek(run.suspects) {
		return
	}

	// The repeated entries may be invalid. Only violations are reported, since a search with another seed would not see
	// a field difference that only these scripts cause.
	wereKnownGood := j.entriesKnownGood
	j.entriesKnownGood = false
	for _, next := range revealingScripts(c, s) {
		if c.Fits(next) && !j.isDone() {
			j.reportAll(slices.DeleteFunc(j.findingsOf(c, next, nil), func(f *finding) bool { return !isViolation(f) }))
			j.clearAbandoned()
		}
	}
	j.entriesKnownGood = wereKnownGood
}

// revealingScripts returns the scripts in which a difference at the cut of s is likeliest to have a consequence.
func revealingScripts(c *check.Check, s script) []script {
	// The entries that have written a field often read it too, so apply them again after the snapshot.
	twice := s.UpTo(s.SnapshotAt)
	for _, e := range twice.Entries {
		twice.Entries = fsmlog.AppendAgain(twice.Entries, e, time.Millisecond)
	}
	scripts := []script{twice}

	// A Snapshot that changes memory may be caching its result. One entry may forget to invalidate that cache, and the
	// next entry may hide the mistake. So each short prefix ends one entry after its snapshot.
	for n := 2; c.Accept == accept.Snapshot && n <= min(len(s.Entries), walk.UsualSteps); n++ {
		scripts = append(scripts, fsmlog.Placed(s.Entries[:n:n], fsmlog.Places{Snapshot: n - 1}))
	}
	return scripts
}

// maySeek reports whether seekConsequence has a try left for any of the suspects, and counts a try for each. Only field
// differences count that are in the table of fields, or that a directive with shapes accepts.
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
