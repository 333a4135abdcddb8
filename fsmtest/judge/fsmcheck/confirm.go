package fsmcheck

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/schedule"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// This file takes a finding from its first appearance to the ledger. The finding must recur in new processes, must not
// appear between two identical runs, and must not follow from a denial of the sandbox. Its script is then shrunk.
// A field difference is a finding that only memory shows, with no known consequence.

const (
	// recurrences is the number of further times that a finding must appear.
	recurrences = 2
	// controlRuns is the number of repetitions of a finding's base run that must not show its difference.
	controlRuns = 6
	// controlRunsIfFlaky replaces controlRuns if the finding has not appeared in each repetition.
	controlRunsIfFlaky = 12
	// shrinkTime limits the shrinking of a violation.
	shrinkTime = 30 * time.Second
	// briefShrinkTime limits the shrinking of most other findings.
	briefShrinkTime = 2 * time.Second
)

// reportAll reports each finding that the ledger does not yet account for.
func (j *judge) reportAll(findings []*finding) {
	// Each step below may report another finding that accounts for f, so f is tested again before the next.
	isOpen := func(f *finding) bool { return !j.isDone() && len(j.ledger.unreported([]*finding{f})) > 0 }

	for _, f := range inOrderOfReports(findings) {
		if isOpen(f) {
			j.runSkipped() // an earlier check may name the cause
		}
		if isOpen(f) && j.inputs.HasGenerated(f.script) {
			j.checkRecordedOnly(f)
		}
		if isOpen(f) {
			j.report(f)
		}
	}
}

// checkRecordedOnly runs the check of f on its script without the generated entries. A report must not claim to need
// entries that the server may never send, if recorded entries show the defect too.
func (j *judge) checkRecordedOnly(f *finding) {
	if s := withoutGenerated(f.script, j.inputs.IsGeneratedAt); s.Commands() > 0 && f.check.Fits(s) {
		j.runCheck(f.check, s, nil)
		j.clearAbandoned() // a remaining entry may depend on the removed ones
	}
}

// report confirms a finding, shrinks it, and adds it to the ledger.
func (j *judge) report(f *finding) {
	if f.check.Plan != nil && f.failure.HasHung() && !isViolation(f) { // each repetition would take callLimit
		j.ledger.add(f, narrator{j.runner}.describe(f))
	} else if f.failure.Is(session.Hang) {
		j.reportHang(f)
	} else if isFieldDiff(f) {
		j.reportFieldDiff(f)
	} else if shrunk := j.confirmAndShrink(f); shrunk != nil {
		j.ledger.add(shrunk, narrator{j.runner}.describe(shrunk))
	}
}

// reportHang is like report, for a call that hangs. Waiting for the whole callLimit takes many seconds, so shrinking
// gives up on any blocked call, and only the shortest script gets the full wait.
func (j *judge) reportHang(f *finding) {
	var shrunk *finding
	j.withHangPolicy(untilBlocked, func() { shrunk = j.confirmAndShrink(f) })
	if shrunk == nil {
		return
	}

	again := shrunk
	if f.severity == policy.Violation {
		j.withHangPolicy(untilLimit, func() { again = j.repeat(shrunk, shrunk.script) })
	}
	switch {
	case j.isAbandoned():
	case again == nil: // a timer has ended the wait, so no other hang is certain either
		j.hangPolicy = untilLimit
	default:
		j.ledger.add(shrunk, narrator{j.runner}.describe(shrunk))
	}
}

// confirmAndShrink returns f with its shortest script, or nil if f must not be reported. In that case the ledger has
// the reason, or the log is abandoned.
func (j *judge) confirmAndShrink(f *finding) *finding {
	defer func(before *finding) { j.confirming = before }(j.confirming)
	j.confirming = f

	if j.isArtifactOfIndexes(f) && j.repeat(f, f.script) != nil {
		j.ledger.caveat("a finding in " + f.area + " was not counted in a log that has no free index for a " +
			"first configuration")
		if !j.job.avoidsIndexZero { // the artifact may have hidden a defect
			j.job.avoidsIndexZero = true
			j.abandon(&abandonment{kind: mustRepeat})
		}
		return nil
	}

	if j.job.kind == check.LargeStates && j.differsOnlyAcrossProcesses(f) {
		j.job.sharesProcess = true
		j.abandon(&abandonment{kind: mustRepeat})
		return nil
	}

	confirmed := j.confirm(f)

	// A rare disturbance in a field must not hide a defect that always shows in the same field.
	if confirmed == nil && f.baseAlsoDiffers && j.alwaysRecurs(f) {
		confirmed = j.confirm(f)
	}
	switch {
	case j.isAbandoned():
		return nil
	case confirmed == nil:
		j.explainUnconfirmed(f)
		return nil
	}
	if action := j.denialOf(confirmed); action != "" {
		j.ledger.addDenied(confirmed, narrator{j.runner}.headline(confirmed)+deniedClause(action))
		return nil
	}

	// A finding that only extends an earlier report needs no short script. A machine may have dozens of field
	// differences, so those get the long limit only until they have used it up together.
	limit := briefShrinkTime
	if !j.ledger.needsStory(confirmed, j.job.name) {
		limit = 0
	} else if isViolation(f) || (isDataFieldDiff(f) && j.ledger.timeOnFieldDiffs() < shrinkTime) {
		limit = shrinkTime
	}
	shrunk := j.shrinkWithin(confirmed, limit)
	shrunk.related = j.ledger.unreported(shrunk.related)

	// Drop the field differences that only the shrunk script shows. Once the user has accepted f, no search shrinks its
	// log any more, so a directive for such a field would match nothing.
	shrunk.related = slices.DeleteFunc(slices.Clone(shrunk.related), func(g *finding) bool {
		return isFieldDiff(g) && !slices.ContainsFunc(confirmed.related, g.matches)
	})
	return shrunk
}

// differsOnlyAcrossProcesses reports whether a difference in a large state, whose machines have a process each,
// vanishes if the machines share a process. The layout of memory may differ between processes, but replies and database
// rows may not.
func (j *judge) differsOnlyAcrossProcesses(f *finding) bool {
	mayBeLayout := f.failure == nil && f.where != inReplies && !f.differences[0].IsData()
	if !mayBeLayout || j.job.sharesProcess || j.search.needsIsolation.Load() {
		return false
	}

	var again *finding
	j.withIsolation(false, func() {
		for n := 0; n <= check.Again.Retries && again == nil; n++ {
			again = j.repeat(f, f.script)
		}
	})

	// The last run rules out a finding that is merely rare.
	return !j.clearAbandoned() && again == nil && j.repeat(f, f.script) != nil
}

// confirm returns f as it appears again with each machine in a new process, or nil. If only machines of one process can
// be compared, they share one new process.
func (j *judge) confirm(f *finding) (confirmed *finding) {
	if j.job.sharesProcess && f.failure == nil {
		j.host.Stop()
		return j.reproduce(f)
	}
	j.inNewProcesses(func() { confirmed = j.reproduce(f) })
	return confirmed
}

// reproduce repeats the check of f, and returns the finding of the last repetition. It returns nil if f does not recur
// often enough, or if two base runs differ in the same area.
func (j *judge) reproduce(f *finding) *finding {
	retries := f.check.Retries
	if f.check.Plan != nil { // the goroutines of a store may shift the point of the fault
		retries = check.Again.Retries
	}

	last, seen, wasMissed := f, 0, false
	for range (recurrences + 1) * (1 + retries) {
		if next := j.repeat(last, f.script); next != nil {
			last = next
			seen++
		} else {
			wasMissed = true
		}
		if seen == recurrences || j.isAbandoned() {
			break
		}
	}
	if seen < recurrences {
		return nil
	}

	// A difference between any two machines is not caused by this check's variation, so control runs follow. A failure
	// needs none, and neither do the checks that look for exactly such differences.
	if c := f.check; last.failure != nil || c.Name == check.Again.Name || c == check.NewProcess {
		return last
	}

	// One control run is not enough for a violation: two runs of a nondeterministic machine may agree by chance.
	runs := controlRuns
	if f.severity <= policy.Warning {
		runs = 1
	} else if wasMissed {
		runs = controlRunsIfFlaky
	}
	for range runs {
		if j.differsFromBase(last, last.base) {
			f.baseAlsoDiffers = f.severity > policy.Warning && !j.differsFromBase(last, j.play(f.script, f.check.Base))
			return nil
		}
	}
	return last
}

// alwaysRecurs reports whether f appears in each of many repetitions, which is unlikely for a random disturbance.
func (j *judge) alwaysRecurs(f *finding) bool {
	for range controlRunsIfFlaky {
		if j.repeat(f, f.script) == nil {
			return false
		}
	}
	return true
}

// differsFromBase repeats the base run of f, and reports whether the new run differs from an earlier one in the area of
// f.
func (j *judge) differsFromBase(f *finding, earlier *runResult) bool {
	explains := func(g *finding) bool { // a random order does not explain a different value
		return g.area == f.area && (g.field.shape != accept.Order || f.field.shape == accept.Order)
	}
	return slices.ContainsFunc(j.compare(check.Again, f.script, earlier, j.play(f.script, f.check.Base)), explains)
}

// repeat runs the check of f on a script, and returns the finding that matches f, or nil.
func (j *judge) repeat(f *finding, s script) *finding {
	c := f.check
	if !c.Fits(s) || s.Commands() == 0 { // a replay needs a command
		return nil
	}
	if c.Name == check.RestartWithoutRestore.Name && !j.restartsWithData(s) { // or a replay would skip the check
		return nil
	}

	all := j.findingsOf(c, s, nil)
	i := slices.IndexFunc(all, f.matches)
	if i < 0 {
		return nil
	}
	next := all[i]
	next.related = slices.DeleteFunc(all, func(g *finding) bool { return g == next || g.severity != next.severity })
	return next
}

// shrinkWithin returns f with a shorter script, if it finds and confirms one within the time limit. Otherwise it
// returns f.
func (j *judge) shrinkWithin(f *finding, limit time.Duration) *finding {
	until := time.Now().Add(limit)
	shortest := j.simplifyFault(f, until)
	k := shrinker{best: shortest.script, deadline: until, fails: func(s script) (script, bool) {
		next := j.repeatShorter(shortest, s)

		// A shorter script may make an entry hang, which must cost neither the log nor the finding.
		if j.clearAbandoned() || next == nil {
			return s, false
		}
		if j.denialOf(next) != "" || j.isArtifactOfIndexes(next) { // a replay would not report it
			return s, false
		}
		shortest = next
		return s, true
	}}

	// Removing ranges takes too many runs in a large state. A replay does not know the source of its log, so it takes
	// any long log for a large state.
	isGrown := j.job.source == schedule.Grown || (j.options.isReplay && k.length() > fsmlog.LongestMix)
	if isGrown {
		k.removeBlocks()
	}
	if !isGrown || k.length() <= fsmlog.LongestMix/3 {
		base := func() *runResult { return shortest.base }
		relinker{runner: j.runner, k: &k, base: base}.removeRanges(f.check.Retries)
	}
	if isViolation(f) || isDataFieldDiff(f) {
		k.removePairs()
	}
	k.removeTermsAndGaps()
	shortest = j.simplifyFault(shortest, until)

	if shortest != f {
		shortest = j.confirm(shortest)
	}
	if j.clearAbandoned() || shortest == nil {
		shortest = f
	}
	shortest.shrunkFrom = f.script.Commands()
	return shortest
}

// explainUnconfirmed looks for the reason why a finding has not recurred in new processes. If no other finding accounts
// for f then, it records f as unconfirmed.
func (j *judge) explainUnconfirmed(f *finding) {
	if f.check.Plan != nil {
		j.warnUnconfirmed(f)
		return
	}

	j.checkSyncPools(f)
	if j.isDone() {
		return
	}

	// If f recurs in the shared process, earlier machines there have caused it.
	if !j.isolated && !f.baseAlsoDiffers && j.reproduce(f) != nil {
		j.isolate("earlier ones in the same process changed the results")
		j.abandon(&abandonment{kind: mustRepeat})
		return
	}

	// Nondeterminism makes any check fail by chance.
	if f.check.Name != check.Again.Name {
		for range 1 + check.Again.Retries {
			j.runCheck(check.Again, f.script, nil)
		}
	}
	if hasOwnClock(&j.survey) && f.check != check.Later {
		j.runCheck(check.Later, f.script, nil)
	}

	if len(j.ledger.unreported([]*finding{f})) > 0 && !j.isAbandoned() {
		j.ledger.addUnconfirmed(f, narrator{j.runner}.headline(f))
	}
}

// checkSyncPools looks for a sync.Pool that has carried a value from the end of one run to the start of the next. It
// applies the log twice in a row, so that a single machine finds its own pooled values, and runs check.NewProcess on
// that.
func (j *judge) checkSyncPools(f *finding) {
	c := check.NewProcess
	if j.isolated || j.isStuck(c.CaveatIfStuck) || j.options.AfterModule || f.severity <= policy.Warning {
		return
	}

	twice := f.script.UpTo(len(f.script.Entries))
	for _, e := range f.script.Entries {
		twice.Entries = fsmlog.AppendAgain(twice.Entries, e, time.Millisecond)
	}

	// Other nondeterminism would fail that check too, so it is ruled out first.
	j.inNewProcesses(func() {
		if len(j.findingsOf(check.Again, twice, nil)) == 0 {
			j.runCheck(c, twice, nil)
		}
	})
	j.clearAbandoned() // the repeated entries may be invalid
}
