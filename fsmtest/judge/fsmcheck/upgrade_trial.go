package fsmcheck

import (
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// upgradeTrial judges one upgrade. The script's first SnapshotAt entries are the old log, which precedes the upgrade,
// and the others are the later entries. In a real cluster, some upgraded nodes restore an old snapshot and others
// replay the old log, and all must agree:
//
//	old log ─▶ old version ─▶ snapshot ─▶ new version: newFromOld ─▶ later entries
//	       ╰─▶ new version ─▶ snapshot ─▶ new version: newFromNew ─▶ later entries
//
// Both sides of the comparison are machines of the new version that have restored a snapshot. A machine that has
// applied the log itself would also have counters, and other state that no snapshot holds.
type upgradeTrial struct {
	*versionPair
	script   script
	settings settings

	// oldRun is the run of the old log on the old version.
	oldRun *runResult
	// newRun is the run of the old log on the new version.
	newRun *runResult
	// restored caches the results of restore.
	restored map[restoreKey]*restoredMachine
	// found has the mismatches so far that no directive accepts.
	found []*mismatch
	// hasOnlyLog is set if both versions have applied the old log, and the old one writes no snapshot of it.
	hasOnlyLog bool
	// start is set only in an oldDiskTrial, where the new version gets the old version's folder.
	start *diskStart

	// observed has all images that the trial has compared. learnNoise compares them with those of a repeated trial.
	observed map[imageKey]*image.Image
	// variations has the settings that vary the random numbers and map orders which the machines have read, for
	// learnNoise.
	variations []settings
	denials    denials
}

// runTrial judges the upgrade in a script. Each stage runs only if no mismatch of an earlier stage would make it fail
// too.
func (p *versionPair) runTrial(s script) *upgradeTrial {
	return p.runTrialUntil(inRollback, s, settings{})
}

// runTrialUntil is like runTrial, but may leave out the stages after last.
func (p *versionPair) runTrialUntil(last upgradeStage, s script, how settings) *upgradeTrial {
	x := p.newTrial(s, how)
	haveSaved := x.replayOldLog()
	if x.hasOnlyLog {
		x.judgeByLog(last)
	}
	if !haveSaved || last == inOldLog {
		return x
	}

	states := x.restoreSnapshots()
	if states == nil {
		return x
	}

	x.compareStates(states)
	if last != atUpgrade {
		x.continueAfterUpgrade(states)
	}
	return x
}

// runTrialFor is like runTrial, but runs only what can show a mismatch like m.
func (p *versionPair) runTrialFor(m *mismatch, s script, how settings) *upgradeTrial {
	switch start := m.trial.start; {
	case start == nil:
		return p.runTrialUntil(m.rule.stage, s, how)
	case s.UpTo(s.SnapshotAt).Commands() == 0: // a replay needs an old command
		return p.newTrial(s, how)
	default:
		d := p.newOldDisk(s, how)
		d.skipsRestore = start.skipsRestore
		return d.judgeStart(start.kill)
	}
}

func (p *versionPair) newTrial(s script, how settings) *upgradeTrial {
	return &upgradeTrial{versionPair: p, script: s, settings: how, restored: map[restoreKey]*restoredMachine{},
		observed: map[imageKey]*image.Image{}}
}

// oldLog returns the script up to the upgrade.
func (x *upgradeTrial) oldLog() script { return x.script.UpTo(x.script.SnapshotAt) }

// runFrom creates a machine of a version, restores the snapshot saved unless that is nil, and applies the script's
// entries in [from, to). It then reads the state, and takes a snapshot.
func (x *upgradeTrial) runFrom(v *version, saved []byte, from, to int) *runResult {
	how := x.settings
	how.watchesFiles = saved == nil
	how.covers = saved == nil && v == x.old

	ops := append(check.Ops{session.Open{}}, clockAt(x.script, from)...)
	if saved != nil {
		ops = append(ops, session.Restore{Data: saved})
	}
	ops = slices.Concat(ops, x.script.Apply(from, to), check.Ops{session.CaptureEnd, session.FinalSnapshot{}})

	run := v.withProperties(ops, how.properties, func(ops check.Ops) *runResult { return v.executeTolerant(how, ops) })
	if f := v.ignoreEmptyStateError(run).failure; f != nil && v.program.UnsetField(&f.Response) != "" {
		x.ledger.caveat(metadata.UnsetCaveat(v.program.UnsetField(&f.Response)))
	}

	x.denials = x.denials.with(run)
	x.noteVariations(run)
	return run
}

// remove takes an entry out of the script, so that it does not hide defects that follow. times counts the removals so
// far, including this one. From maxDropped on, the following entries on the same side of the upgrade go too.
func (x *upgradeTrial) remove(at, times int) {
	end := at + 1
	switch {
	case times < maxDropped:
	case at < x.script.SnapshotAt:
		end = x.script.SnapshotAt
	default:
		end = len(x.script.Entries)
	}
	x.script = x.script.Without(at, end)
}

// removeFailed is remove for an entry at which a version has failed. After a hang, the following entries go too, since
// each further hang would cost seconds.
func (x *upgradeTrial) removeFailed(v *version, f *session.Failure, times int) {
	if f.Is(session.Hang) {
		times = maxDropped
		x.ledger.caveat(fmt.Sprintf("some logs ended early, since %s of the %s version hung", f.Method, v.name))
		v.search.mixer.AvoidLoss(x.script, x.script.Entries[f.At])
	}
	x.remove(f.At, times)
}

// abandonAt abandons the log because of a failure of one version that has nothing to do with the upgrade.
func (x *upgradeTrial) abandonAt(v *version, f *session.Failure) {
	v.abandon(&abandonment{reason: fmt.Sprintf("in the %s version, %s", v.name, v.failureText(f))})
}

// replayOldLog applies the old log on both versions. It removes the entries that fail or whose outcomes differ, and
// starts again. It reports whether both versions have then saved a snapshot.
func (x *upgradeTrial) replayOldLog() bool {
	for times := 1; x.oldLog().Commands() > 0; times++ {
		x.oldRun = x.runFrom(x.old, nil, 0, x.script.SnapshotAt)
		if x.abandoned() != nil {
			return false
		}
		x.search.learnValid(x.oldLog().Entries, x.oldRun)
		if f := x.oldRun.failure; f.IsAtEntry() {
			x.removeFailed(x.old, f, times)
			continue
		}

		x.newRun = x.runFrom(x.new, nil, 0, x.script.SnapshotAt)
		if x.abandoned() != nil {
			return false
		}
		if at := x.compareOutcomes(); at >= 0 {
			x.remove(at, times)
			continue
		}

		f := x.newRun.failure
		if !f.IsAtEntry() {
			return x.checkBothSaved()
		}
		x.blameOldEntry(f)
		x.removeFailed(x.new, f, times)
	}

	// No command is left, so there is nothing to count.
	x.oldRun = &runResult{}
	return false
}

// mayDeclinePersist reports whether f is the error that Persist returns in a new machine too. f may be nil.
func (v *version) mayDeclinePersist(f *session.Failure) bool {
	return f != nil && f.Op == protocol.Persist && f.HasReturned() && v.isEmptyStateError(f)
}

// blameOldEntry adds the mismatch for a failure of the new version at an entry that the old version has applied.
func (x *upgradeTrial) blameOldEntry(f *session.Failure) {
	if f.WaitsOnChannel() { // it may be waiting for the server, which does not run
		return
	}

	m := x.failureOf(x.new, oldLogFails, f)
	m.script = x.script.UpTo(f.At + 1)
	m.isAtNewCommand = x.isNewCommand(f.At, session.Reply{Kinds: f.Response.Kinds})
	e := x.script.Entries[f.At]
	x.add(m.unusualIf((!e.IsConfiguration() && !x.search.isValid(e)) || x.hasUntestedEntry(m.script)))
}

// hasUntestedEntry reports whether the old version has tests, and the old log of s has an entry that those tests lack.
// No old server may ever have proposed such an entry.
func (x *upgradeTrial) hasUntestedEntry(s script) bool {
	hasTests := len(x.inputs.Given) > 0 || x.search.skipsTests
	return hasTests && slices.ContainsFunc(s.Entries[:s.SnapshotAt], x.inputs.IsGenerated)
}

// checkBothSaved judges a failure of either version's snapshot after the old log, and reports whether both have a
// snapshot.
func (x *upgradeTrial) checkBothSaved() bool {
	x.old.noteChanges(x.oldRun)
	x.new.noteChanges(x.newRun)

	x.hasOnlyLog = x.search.hasOnlyLogs() && x.oldRun.isComplete() && x.oldRun.Final == nil

	switch f := x.newRun.failure; {
	case x.oldRun.failure != nil && !x.hasOnlyLog:
		x.abandonAt(x.old, x.oldRun.failure)
	case x.hasOnlyLog && x.new.program.NeverSnapshots && x.newRun.isComplete(): // neither takes snapshots
	case f.WaitsOnChannel(), x.hasOnlyLog && x.new.mayDeclinePersist(f):
		x.abandonAt(x.new, f)
	case f != nil:
		x.add(x.failureOf(x.new, oldLogFails, f).unusualIf(x.hasUntestedEntry(x.script)))
	}
	return x.oldRun.Final != nil && x.newRun.Final != nil
}

// upgradeStates are the machines that have restored the snapshots of the old log.
type upgradeStates struct {
	// newFromOld is the new version after it has restored the old version's snapshot.
	newFromOld *restoredMachine
	// newFromNew is the new version after it has restored its own snapshot.
	newFromNew *restoredMachine
	// oldFromOld is the old version after it has restored its own snapshot.
	oldFromOld *restoredMachine
	// oldFromNew is the old version after it has restored the new version's snapshot, as in a rollback.
	oldFromNew *restoredMachine
	// roundTrip is the old version after it has restored the snapshot of newFromOld.
	roundTrip *restoredMachine

	// hasDiverged is set if newFromOld and newFromNew differ in data that the old version has too.
	hasDiverged bool
	// newStatePatterns has the paths, without keys, at which they differ in state that only the new version has.
	newStatePatterns []string
}

// restoreSnapshots restores the snapshots of the old log into both versions. It returns nil unless the new version has
// restored both.
func (x *upgradeTrial) restoreSnapshots() *upgradeStates {
	cut := x.script.SnapshotAt
	oldSnapshot, newSnapshot := x.oldRun.Final, x.newRun.Final
	s := &upgradeStates{oldFromOld: x.restore(x.old, oldSnapshot, cut), newFromOld: x.restore(x.new, oldSnapshot, cut),
		newFromNew: x.restore(x.new, newSnapshot, cut)}

	switch {
	case x.abandoned() != nil:
	case s.newFromOld.state == nil && s.oldFromOld.state == nil:
		x.abandonAt(x.old, s.oldFromOld.failure)
	case s.newFromOld.failure.WaitsOnChannel():
		x.abandonAt(x.new, s.newFromOld.failure)
	case s.newFromOld.state == nil:
		x.add(x.failureOf(x.new, oldSnapshotFails, s.newFromOld.failure))
	case s.newFromNew.state == nil:
		x.abandonAt(x.new, s.newFromNew.failure)
	default:
		// Two machines that have restored nothing would always agree, so they do not count towards a pass.
		if x.new.mayHaveData(s.newFromOld) || (x.new.mayHaveData(s.newFromNew) && x.old.mayHaveData(s.oldFromOld)) {
			x.search.tally.restored.Store(true)
		}
		s.oldFromNew = x.restore(x.old, newSnapshot, cut)
		s.roundTrip = x.restore(x.old, s.newFromOld.saved, cut)
		return s
	}
	return nil
}
