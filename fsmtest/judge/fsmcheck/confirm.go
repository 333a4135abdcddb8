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

const (
	// recurrences is the number of further times that a finding must appear.
	recurrences = 2
	// controlRuns is the number of repetitions of its base run that must lack a difference. It is plainRunsIfUnsteady if
	// the finding has not appeared each time.
	controlRuns, controlRunsIfFlaky = 6, 12
	// shrinkTime limits the shrinking of a violation, and briefShrinkTime that of other findings.
	shrinkTime, briefShrinkTime = 30 * time.Second, 2 * time.Second
)

func (j *judge) reportAll(findings []*finding) {
	// The last finding may have included this one.
	isOpen := func(f *finding) bool { return !j.isDone() && len(j.ledger.unreported([]*finding{f})) > 0 }

	for _, f := range inOrderOfReports(findings) {
		if isOpen(f) {
			j.runSkipped()
		}
		if isOpen(f) && j.inputs.HasGenerated(f.script) {
			j.checkRecordedOnly(f)
		}
		if isOpen(f) {
			j.report(f)
		}
	}
}

// checkRecordedOnly runs the check of f without the generated entries, which a finding must not seem to need.
func (j *judge) checkRecordedOnly(f *finding) {
	if s := withoutGenerated(f.script, j.inputs.IsGeneratedAt); s.Commands() > 0 && f.check.Fits(s) {
		j.runCheck(f.check, s, nil)
		j.clearAbandoned() // an entry may have needed the others
	}
}

// report confirms a finding, shrinks it, and enters it into the ledger.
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

// reportHang is like report. Each full wait takes many seconds, so only the shortest log gets one.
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

// confirmAndShrink returns the shortest form of a finding, or nil if it does not count. The ledger then has the reason.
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
	if confirmed == nil && f.baseAlsoDiffers && j.alwaysRecurs(f) { // a rare disturbance must not hide a steady defect in its field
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

	limit := briefShrinkTime
	if !j.ledger.needsStory(confirmed, j.job.name) {
		limit = 0
	} else if isViolation(f) || isDataFieldDiff(f) && j.ledger.timeOnFieldDiffs() < shrinkTime { // a server may have dozens
		limit = shrinkTime
	}
	shrunk := j.shrinkWithin(confirmed, limit)
	shrunk.related = j.ledger.unreported(shrunk.related)

	// Once a row is accepted, nothing shrinks its log. The line for a field that only then differs would match nothing.
	shrunk.related = slices.DeleteFunc(slices.Clone(shrunk.related), func(g *finding) bool {
		return isFieldDiff(g) && !slices.ContainsFunc(confirmed.related, g.matches)
	})
	return shrunk
}

// differsOnlyAcrossProcesses reports whether a difference of a large state, whose machines have a process each, is only one
// between processes. That is allowed for a layout, but not for replies and rows.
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
	return !j.clearAbandoned() && again == nil && j.repeat(f, f.script) != nil // or it is only rare
}

// confirm returns f as it appears again with each machine in a new process, or nil. If only machines of one process
// can be compared, they share a new one.
func (j *judge) confirm(f *finding) (confirmed *finding) {
	if j.job.sharesProcess && f.failure == nil {
		j.host.Stop()
		return j.reproduce(f)
	}
	j.inNewProcesses(func() { confirmed = j.reproduce(f) })
	return confirmed
}

// reproduce returns f as it last appeared, if it does so often enough.
func (j *judge) reproduce(f *finding) *finding {
	retries := f.check.Retries
	if f.check.Plan != nil { // the goroutines of a store may shift the point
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

	// What differs between any two machines is not the fault of this check's variation, unless that is the process.
	if c := f.check; last.failure != nil || c.Name == check.Again.Name || c == check.NewProcess {
		return last
	}

	// Two runs of a nondeterministic machine may agree by chance.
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

// alwaysRecurs reports whether f appears in each of many repetitions, which chance hardly brings about.
func (j *judge) alwaysRecurs(f *finding) bool {
	for range controlRunsIfFlaky {
		if j.repeat(f, f.script) == nil {
			return false
		}
	}
	return true
}

// differsFromBase repeats the base run of f, and reports whether it differs from an earlier one in the place of f.
func (j *judge) differsFromBase(f *finding, earlier *runResult) bool {
	explains := func(g *finding) bool { // a random order loses nothing
		return g.area == f.area && (g.field.shape != accept.Order || f.field.shape == accept.Order)
	}
	return slices.ContainsFunc(j.compare(check.Again, f.script, earlier, j.play(f.script, f.check.Base)), explains)
}

// repeat runs the check of f on a script, and returns the finding that is like f, or nil.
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

// shrinkWithin returns f with fewer entries, if that is confirmed too.
func (j *judge) shrinkWithin(f *finding, limit time.Duration) *finding {
	// A shorter script may make an entry hang, which must cost neither the log nor the finding.
	until := time.Now().Add(limit)
	shortest := j.simplifyFault(f, until)
	k := shrinker{best: shortest.script, deadline: until, fails: func(s script) (script, bool) {
		next := j.repeatShorter(shortest, s)
		if j.clearAbandoned() || next == nil {
			return s, false
		}
		if j.denialOf(next) != "" || j.isArtifactOfIndexes(next) { // a replay would not report it
			return s, false
		}
		shortest = next
		return s, true
	}}

	isGrown := j.job.source == schedule.Grown || j.options.isReplay && k.length() > fsmlog.LongestMix // or it may be
	if isGrown {
		k.removeBlocks()
	}
	if !isGrown || k.length() <= fsmlog.LongestMix/3 {
		relinker{runner: j.runner, k: &k, base: func() *runResult { return shortest.base }}.removeRanges(f.check.Retries)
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

// explainUnconfirmed looks for the reason why a finding has not recurred in new processes.
func (j *judge) explainUnconfirmed(f *finding) {
	if f.check.Plan != nil {
		j.warnUnconfirmed(f)
		return
	}

	j.checkSyncPools(f)
	if j.isDone() {
		return
	}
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

// checkSyncPools looks for a sync.Pool that has carried a value from the end of one run to the start of the next.
// A machine that gets the log twice then shows that by itself.
func (j *judge) checkSyncPools(f *finding) {
	c := check.NewProcess
	if j.isolated || j.isStuck(c.IfStuck) || j.options.AfterModule || f.severity <= policy.Warning {
		return
	}

	twice := f.script.UpTo(len(f.script.Entries))
	for _, e := range f.script.Entries {
		twice.Entries = fsmlog.AppendAgain(twice.Entries, e, time.Millisecond)
	}

	// Other nondeterminism would fail that check too.
	j.inNewProcesses(func() {
		if len(j.findingsOf(check.Again, twice, nil)) == 0 {
			j.runCheck(c, twice, nil)
		}
	})
	j.clearAbandoned() // the repeated entries may be invalid
}
