package fsmcheck

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/schedule"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

// maxDropped limits the entries that are taken out of a log because they panic.
const maxDropped = 12

// judge gives the logs of one job to the checks, and enters their findings into the ledger.
type judge struct {
	*runner
	// stuck has the optional checks that have hung or crashed, since each further run would cost as much.
	stuck map[stuckCheck]bool
	// confirming is the finding that is being confirmed and shrunk, or nil.
	confirming *finding
	sample     checkSample
	// postponed has ended a skipped check. It ends the log only once the finding that has called for that is reported.
	postponed *abandonment
	// rechecks counts the calls of injector.recheck.
	rechecks int
}

// stuckCheck is the IfStuck of a check, or retries. A generated log ends it only for others of its kind.
type stuckCheck struct {
	name        string
	inGenerated bool
}

// reapplyCheck names tryRetries.
const reapplyCheck = "retries"

func (j *judge) isStuck(name string) bool {
	return j.stuck[stuckCheck{name: name}] || j.stuck[stuckCheck{name: name, inGenerated: j.job.isGenerated()}]
}

func (j *judge) noteStuck(name string) {
	j.stuck[stuckCheck{name: name, inGenerated: j.job.isGenerated()}] = true
}

// runJob does a job in the way of its source.
func (j *judge) runJob(next job) error {
	j.sample = checkSample{}
	return j.search.sources.all[next.source].run(j, next)
}

// judgeLog runs the checks on the current log, and enters the outcome into the search.
func (j *judge) judgeLog() error {
	var s script
	var base *runResult
	attempt := func() {
		j.abandoned = nil
		j.entriesKnownGood = false
		j.sample, j.postponed, j.job.dropped = checkSample{}, nil, nil
		clear(j.restoreCache)
		s, base = j.runChecks()
		j.abandon(j.postponed)
	}

	attempt()
	for j.isAbandoned() {
		switch j.abandoned.kind {
		case fatal:
			return j.abandoned.err
		case outOfTime:
			j.search.recordUnfinishedLog(j.job)
			return nil
		case mustRepeat:
			attempt()
		case sharedProcessCrashed:
			crashes := j.crashes
			j.inNewProcesses(attempt)
			if j.crashes == crashes {
				j.isolate("a process with several has crashed")
			}
		default:
			j.search.recordLostLog(j.job, j.abandoned)
			return nil
		}
	}
	j.search.recordJudgedLog(j.job, s, base)
	j.search.offerToRace(j.runner, s, base)
	return j.search.faults.offer(j, s, base)
}

// isDone reports whether the current log needs no further checks.
func (j *judge) isDone() bool { return j.isAbandoned() || j.ledger.isDecided() }

// mayBeginCheck is the opposite of isDone, but first ends the log if the time is over. One log of a large machine can
// outlast a whole search. A check that has begun is not cut, since it may have seen a difference.
func (j *judge) mayBeginCheck() bool {
	if j.search.isOutOfTime(j.job) && !j.sample.isRunningSkipped {
		j.abandon(&abandonment{kind: outOfTime})
	}
	return !j.isDone()
}

// runChecks returns the script that it has judged, with its plain run. That is nil if no command was left.
func (j *judge) runChecks() (script, *runResult) {
	s, base := j.withoutPanics(j.job.scripts[0])
	if base == nil || j.isAbandoned() {
		return s, nil
	}
	j.noteChanges(base)
	j.noteRepetition(s, base)
	j.entriesKnownGood = true
	if j.isolateIfSharing() {
		j.abandon(&abandonment{kind: mustRepeat})
	}

	began := time.Now()
	j.chooseChecks(s, base)
	j.runStages(s, base)
	if j.job.depth = j.sample.depth(); !j.sample.isPartial && !j.isDone() {
		j.search.generated.noteFullChecks(time.Since(began))
	}

	if j.job.isSaved && j.machine.HasFolder && !j.options.AfterModule && j.mayBeginCheck() {
		j.runCheck(check.TwoRestarts, s, nil)
	}

	for _, moved := range j.job.scripts[1:] {
		// With entries after its first snapshot, a log has met every check. But a restart applies only those again.
		if j.job.isGenerated() && !j.sample.isPartial && s.Cut < len(s.Entries) && !j.machine.HasFolder {
			j.sample = checkSample{isPartial: true}
		}
		moved.Entries = s.Entries
		if moved = moved.Clamped(); !j.isDone() {
			j.runStage(check.Snapshots, moved, j.play(moved, check.Uninterrupted))
		}
	}
	return s, base
}

// withoutPanics runs a script, and takes out each entry at which the machine fails. It reports those failures. If
// too many fail, it takes out the rest. The run is nil if no command is left.
func (j *judge) withoutPanics(s script) (script, *runResult) {
	for n := range maxDropped + 1 {
		if s.Commands() == 0 || j.isDone() {
			break
		}

		base := j.playWith(s, check.Uninterrupted, settings{watchesFiles: true, covers: true})
		if base.failure == nil {
			return s, base
		}
		j.runCheck(check.Plain, s, base)

		// Each further run would hang too.
		if base.failure.Is(session.Hang) {
			j.abandon(&abandonment{reason: noResponseText(base.failure)})
		}

		// No entry is to blame, so all but the last snapshot can still be compared.
		if !base.failure.IsAtEntry() {
			return s, base
		}
		j.job.dropped = append(j.job.dropped, droppedEntry{entry: s.Entries[base.failure.At],
			kinds: base.failure.Response.Kinds})

		end := base.failure.At + 1
		if n == maxDropped-1 {
			end = len(s.Entries)
		}
		s = s.Without(base.failure.At, end)
	}
	return s, nil
}

// runStages runs all checks that are due for a script. plain is its uninterrupted run.
func (j *judge) runStages(s script, plain *runResult) {
	plain = j.inCurrentProcess(s, check.Uninterrupted, plain)
	j.runStage(check.Determinism, s, plain)

	x := j.checkContext(s, plain)
	vary := func(in session.Phase) bool {
		return j.runIfSampled(func() {
			twins{judge: j, in: in, script: s, base: j.inCurrentProcess(s, check.Uninterrupted, plain)}.varySources()
		})
	}
	switch {
	case x.Kind == 0 && vary(session.InApply):
	case x.Kind != check.ModuleLogs, x.IsBatching: // or a source would be blamed on batches
		twins{judge: j, in: session.InApply, script: s, base: plain}.varyFirst()
	}
	if x.Kind == 0 && x.IsSampled && !x.AfterModule { // its reads are the same in each log, and in a module
		vary(session.InConstructor)
	}

	j.runStage(check.Delivery, s, plain)
	if x.Kind != check.LargeStates {
		j.runIfSampled(func() { j.reapplyCommands(s, plain) })
	}
	j.runStage(check.Snapshots, s, plain)
	j.runStage(check.Processes, s, plain)
}

func (j *judge) checkContext(s script, plain *runResult) check.Context {
	hasNewKind := j.sample.hasNewGoal
	j.search.update(func() { hasNewKind = hasNewKind || j.search.tally.hasNewKind(s, plain) })

	return check.Context{Machine: j.machine, HasOwnClock: hasOwnClock(&j.survey),
		AfterModule: j.options.AfterModule, CallsRestore: j.program.CallsRestore.Counts(),
		RemovesFolders: j.program.RemovesFolders,
		Kind:           j.job.kind, Entries: len(s.Entries), InSearch: j.job.number + 1, InJob: j.logNumber,
		IsEarly:    j.logNumber <= check.FirstLogs || j.options.isReplay || j.sample.hasNewGoal,
		IsSampled:  j.job.source == schedule.Given || j.job.number%4 == 0 || j.sample.hasNewGoal,
		HasNewKind: hasNewKind}
}

func (j *judge) runStage(stage check.Stage, s script, plain *runResult) {
	if stage == check.Snapshots && s.UpTo(s.Cut).Commands() == 0 {
		return
	}

	x := j.checkContext(s, plain)
	runs := map[*check.Run]*runResult{check.Uninterrupted: plain}
	run := func(c *check.Check) {
		runs[c.Base] = j.inCurrentProcess(s, c.Base, runs[c.Base])
		switch {
		case c == check.Restore:
			runs[c.Other] = j.runRestoreCheck(x, s, runs[c.Base])
			if x.Kind == 0 && j.learnKeptState(s) {
				x.SkipsRestore = j.skipsRestore()
				x.TriesBothStarts = j.triesBothStarts()
			}
		case c.IfStuck != "":
			j.runOptionalCheck(c, s, runs[c.Base])
		default:
			j.runCheck(c, s, runs[c.Base])
		}
	}

	for _, c := range check.All {
		switch {
		case c.Stage != stage, !c.IsDue(x), !c.Fits(s), j.isStuck(c.IfStuck), !j.mayBeginCheck():
		case c.IsBasic:
			run(c)
		default:
			j.runIfSampled(func() { run(c) })
		}
	}
}

// runCheck runs a check, and reports its new findings. base is a result of its base run, or nil.
func (j *judge) runCheck(c *check.Check, s script, base *runResult) {
	base, other := j.runsOf(c, s, base)
	j.reportAll(j.compare(c, s, base, other))
	j.seekConsequence(c, s, other)
}

// findingsOf is like examine, but returns all findings.
func (j *judge) findingsOf(c *check.Check, s script, base *runResult) []*finding {
	base, other := j.runsOf(c, s, base)
	return j.compare(c, s, base, other)
}

func (j *judge) runsOf(c *check.Check, s script, base *runResult) (_, other *runResult) {
	if base == nil {
		base = j.play(s, c.Base)
	}
	if c.Other != nil {
		other = j.play(s, c.Other)
	}
	return base, other
}

// runRestoreCheck is examine for check.Restore, and returns its other run. A Restore that reads the clock differs from
// the original too, but only a twin names the line. So the twins report first.
func (j *judge) runRestoreCheck(x check.Context, s script, plain *runResult) *runResult {
	restored := j.play(s, check.Restored)
	if restored.isComplete() {
		j.search.tally.restored.Store(true)
	}
	found := j.compare(check.Restore, s, plain, restored)

	mayRelyOnModule := x.AfterModule && !x.IsEarly && x.InJob%3 != 0
	if x.Kind == 0 && (len(found) > 0 || !mayRelyOnModule) {
		j.runIfSampled(func() {
			base := j.inCurrentProcess(s, check.Restored, restored)
			twins{judge: j, in: session.InSnapshots, script: s, base: base}.varySources()
		})
	}
	j.reportAll(found)
	j.seekConsequence(check.Restore, s, restored)
	return restored
}

// runOptionalCheck is examine for a check with IfStuck. If that is advisory, even a crash only ends it.
func (j *judge) runOptionalCheck(c *check.Check, s script, base *runResult) {
	crashes, isAdvisory := j.crashes, c.Has(policy.Advisory)
	j.entriesKnownGood = !isAdvisory
	j.runCheck(c, s, base)
	if !isAdvisory && j.abandoned.is(sharedProcessCrashed) { // it may do so in each log, so the others are not repeated
		j.clearAbandoned()
		j.inNewProcesses(func() { j.runCheck(c, s, nil) })
	}
	j.entriesKnownGood = true

	switch a := j.abandoned; {
	case isAdvisory && (j.clearAbandoned() || j.crashes > crashes):
		j.noteStuck(c.IfStuck)
		j.ledger.caveat(c.IfStuck)
	case j.clearAbandoned():
		j.noteStuck(c.IfStuck)
		j.ledger.caveat(c.IfStuck + ": " + a.reason)
	}
}

// reapplyCommands applies the commands that have succeeded in a log again at its end, the last one first. So each meets a
// state that later ones have made, as when it has waited in a queue. Only a runtime error counts.
func (j *judge) reapplyCommands(s script, base *runResult) {
	const most = 32
	if j.isDone() || j.isStuck(reapplyCheck) {
		return
	}

	entries := slices.Clone(s.Entries)
	for at := len(s.Entries) - 1; at >= max(0, len(s.Entries)-most); at-- {
		if e := s.Entries[at]; base.succeeded(at) && !e.IsConfiguration() {
			entries = fsmlog.AppendAgain(entries, e, time.Millisecond)
		}
	}
	retried := script{Entries: entries, Cut: len(entries)}.Clamped()

	j.entriesKnownGood = false
	if run := j.play(retried, check.Uninterrupted); run.failure.IsAtEntry() && run.failure.Response.IsRuntimeError {
		j.runCheck(check.Plain, retried, run)
	}
	j.entriesKnownGood = true
	if j.clearAbandoned() {
		j.noteStuck(reapplyCheck)
	}
}
