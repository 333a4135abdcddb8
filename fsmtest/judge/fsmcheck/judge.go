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

// This file takes one log through all checks of package check. A check runs a script, which is the log with a position
// for its snapshot, in two ways that differ in one respect, and compares the results. The "plain" run applies the
// script without any interruption, and is the base run of most checks.

// maxDropped limits the entries that are taken out of a log one by one because Apply fails at them.
const maxDropped = 12

// judge is a worker of a search. It runs the checks on one log after another, and adds their findings to the ledger.
type judge struct {
	*runner
	// stuck has the optional checks that have hung or crashed. They do not run again, since each further run would cost
	// as much.
	stuck map[stuckCheck]bool
	// confirming is the finding that is being confirmed and shrunk, or nil.
	confirming *finding
	// sample says which checks the current log skips.
	sample checkSample
	// postponed is an abandonment that runSkipped has held back, so that the pending finding is still reported. It ends
	// the log afterwards.
	postponed *abandonment
	// rechecks counts the calls of injector.recheck.
	rechecks int
}

// stuckCheck identifies an optional check that has hung or crashed.
type stuckCheck struct {
	// name is the check's CaveatIfStuck, or reapplyCheck.
	name string
	// inGenerated is set if that has happened in a generated log. The check then still runs on other logs.
	inGenerated bool
}

// reapplyCheck is the name of reapplyCommands in judge.stuck.
const reapplyCheck = "retries"

func (j *judge) isStuck(name string) bool {
	return j.stuck[stuckCheck{name: name}] || j.stuck[stuckCheck{name: name, inGenerated: j.job.isGenerated()}]
}

func (j *judge) noteStuck(name string) {
	j.stuck[stuckCheck{name: name, inGenerated: j.job.isGenerated()}] = true
}

// runJob lets the source of a job run it.
func (j *judge) runJob(next job) error {
	j.sample = checkSample{}
	return j.search.sources.all[next.source].run(j, next)
}

// judgeLog runs the checks on the current log, and records the outcome in the search. It repeats the log if an
// abandonment asks for that.
func (j *judge) judgeLog() error {
	var s script
	var base *runResult
	attempt := func() {
		j.abandoned = nil
		j.entriesKnownGood = false
		j.sample = checkSample{}
		j.postponed = nil
		j.job.dropped = nil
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
			// If no machine crashes in a process of its own, the sharing was the cause.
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

// mayBeginCheck is the opposite of isDone, but first abandons the log if the time is over: one log of a large machine
// can outlast a whole search. A check that has begun is not interrupted, since it may have seen a difference.
func (j *judge) mayBeginCheck() bool {
	if j.search.isOutOfTime(j.job) && !j.sample.isRunningSkipped {
		j.abandon(&abandonment{kind: outOfTime})
	}
	return !j.isDone()
}

// runChecks runs all checks on the current log. It returns the script that it has judged, which lacks the entries that
// fail, and its plain run. The run is nil if no command was left, or if that run has abandoned the log.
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

	// The other scripts have the snapshot at other positions, so only the checks of snapshots run again.
	for _, moved := range j.job.scripts[1:] {
		// If entries followed the first script's snapshot, a generated log has been through every check, and the basic
		// ones suffice here. That does not hold for a machine on disk: a restart applies only the entries after the
		// snapshot again.
		if j.job.isGenerated() && !j.sample.isPartial && s.SnapshotAt < len(s.Entries) && !j.machine.HasFolder {
			j.sample = checkSample{isPartial: true}
		}
		moved.Entries = s.Entries
		if moved = moved.Clamped(); !j.isDone() {
			j.runStage(check.Snapshots, moved, j.play(moved, check.Uninterrupted))
		}
	}
	return s, base
}

// withoutPanics makes the plain run of a script. It reports each entry at which the machine fails, removes that entry,
// and runs again. After maxDropped failures, it removes the rest of the script. The run is nil if no command is left.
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

// runStages runs all checks that are due for a script. plain is its uninterrupted run. The stages with more basic
// defects come first, since those make later checks fail too.
func (j *judge) runStages(s script, plain *runResult) {
	plain = j.inCurrentProcess(s, check.Uninterrupted, plain)
	j.runStage(check.Determinism, s, plain)

	// Twins vary the clock, random numbers and map order. If a log skips the full set, it still gets one variant of
	// each.
	x := j.checkContext(s, plain)
	vary := func(in session.Phase) bool {
		return j.runIfSampled(func() {
			twins{judge: j, in: in, script: s, base: j.inCurrentProcess(s, check.Uninterrupted, plain)}.varySources()
		})
	}
	switch {
	case x.Kind == 0 && vary(session.InApply):
	// A module's search has varied its logs already. But with ApplyBatch, nondeterminism would be blamed on batches.
	case x.Kind != check.ModuleLogs, x.IsBatching:
		twins{judge: j, in: session.InApply, script: s, base: plain}.varyFirst()
	}

	// The constructor reads the same sources in each log, and in a module.
	if x.Kind == 0 && x.IsSampled && !x.AfterModule {
		vary(session.InConstructor)
	}

	j.runStage(check.Delivery, s, plain)
	if x.Kind != check.LargeStates {
		j.runIfSampled(func() { j.reapplyCommands(s, plain) })
	}
	j.runStage(check.Snapshots, s, plain)
	j.runStage(check.Processes, s, plain)
}

// checkContext describes the machine and the current log, so that each check can decide whether it is due.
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

// runStage runs the checks of one stage that are due for a script. plain is its uninterrupted run.
func (j *judge) runStage(stage check.Stage, s script, plain *runResult) {
	// A machine may refuse a snapshot before its first command.
	if stage == check.Snapshots && s.UpTo(s.SnapshotAt).Commands() == 0 {
		return
	}

	// Many checks have the same base run, which runs keeps.
	x := j.checkContext(s, plain)
	runs := map[*check.Run]*runResult{check.Uninterrupted: plain}
	run := func(c *check.Check) {
		runs[c.Base] = j.inCurrentProcess(s, c.Base, runs[c.Base])
		switch {
		case c == check.Restore:
			runs[c.Other] = j.runRestoreCheck(x, s, runs[c.Base])

			// The checks of restarts come later in this stage, and depend on these two facts.
			if x.Kind == 0 && j.learnKeptState(s) {
				x.SkipsRestore = j.skipsRestore()
				x.TriesBothStarts = j.triesBothStarts()
			}
		case c.CaveatIfStuck != "":
			j.runOptionalCheck(c, s, runs[c.Base])
		default:
			j.runCheck(c, s, runs[c.Base])
		}
	}

	for _, c := range check.All {
		switch {
		case c.Stage != stage, !c.AppliesTo(x), !c.Fits(s), j.isStuck(c.CaveatIfStuck), !j.mayBeginCheck():
		case c.IsBasic:
			run(c)
		default:
			j.runIfSampled(func() { run(c) })
		}
	}
}

// runCheck runs a check, and reports its new findings. base is an earlier result of its base run, or nil.
func (j *judge) runCheck(c *check.Check, s script, base *runResult) {
	base, other := j.runsOf(c, s, base)
	j.reportAll(j.compare(c, s, base, other))
	j.seekConsequence(c, s, other)
}

// findingsOf is like runCheck, but returns all findings instead of reporting them.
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

// runRestoreCheck is runCheck for check.Restore, and returns its other run. A Restore that reads the clock fails that
// check, but only a twin, which varies the clock, names the line. So the twins report first.
func (j *judge) runRestoreCheck(x check.Context, s script, plain *runResult) *runResult {
	restored := j.play(s, check.Restored)
	if restored.isComplete() {
		j.search.tally.restored.Store(true)
	}
	found := j.compare(check.Restore, s, plain, restored)

	// The search of a module has varied Restore already, so a native run does that in only some logs.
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

// runOptionalCheck is runCheck for a check with CaveatIfStuck. A call that would abandon the log disables the check
// instead. If the check is advisory, so does any crash.
func (j *judge) runOptionalCheck(c *check.Check, s script, base *runResult) {
	crashes, isAdvisory := j.crashes, c.Has(policy.Advisory)
	j.entriesKnownGood = !isAdvisory
	j.runCheck(c, s, base)

	// This check may crash a shared process in each log. So only it is repeated, and not the log's other checks.
	if !isAdvisory && j.abandoned.is(sharedProcessCrashed) {
		j.clearAbandoned()
		j.inNewProcesses(func() { j.runCheck(c, s, nil) })
	}
	j.entriesKnownGood = true

	switch a := j.abandoned; {
	case isAdvisory && (j.clearAbandoned() || j.crashes > crashes):
		j.noteStuck(c.CaveatIfStuck)
		j.ledger.caveat(c.CaveatIfStuck)
	case j.clearAbandoned():
		j.noteStuck(c.CaveatIfStuck)
		j.ledger.caveat(c.CaveatIfStuck + ": " + a.reason)
	}
}

// reapplyCommands applies the commands that have succeeded in a log again at its end, in reverse order. So each command
// finds a state that later commands have made, as when it has waited in a queue. Only a runtime error is a finding.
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
	retried := script{Entries: entries, SnapshotAt: len(entries)}.Clamped()

	j.entriesKnownGood = false
	if run := j.play(retried, check.Uninterrupted); run.failure.IsAtEntry() && run.failure.Response.IsRuntimeError {
		j.runCheck(check.Plain, retried, run)
	}
	j.entriesKnownGood = true
	if j.clearAbandoned() {
		j.noteStuck(reapplyCheck)
	}
}
