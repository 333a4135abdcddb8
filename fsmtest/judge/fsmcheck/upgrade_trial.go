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

// upgradeTrial is one upgrade. The entries before the script's cut are the old log, and the others follow the upgrade.
//
//	old log ─▶ old version ─▶ snapshot ─▶ new version: fromOld ─▶ later entries
//	       ╰─▶ new version ─▶ snapshot ─▶ new version: fromNew ─▶ later entries
//
// Both sides are restored machines of one program. A live machine also has counters, and state that no snapshot holds.
type upgradeTrial struct {
	*versionPair
	script   script
	settings settings

	// oldRun and replayed are the runs of the old log on the old and the new version.
	oldRun, newRun *runResult
	restored       map[restoreKey]*restoredMachine
	found          []*mismatch
	// hasOnlyLog is set if both versions have applied the old log, and the old one writes no snapshot of it.
	hasOnlyLog bool
	// start is set if the versions exchange a folder instead.
	start *diskStart

	// observed has all that was compared, and reads has the sources that the machines have read. Both are for learnNoise.
	observed   map[imageKey]*image.Image
	variations []settings
	denials    denials
}

// runTrial judges a script. Each stage runs only if no mismatch of an earlier one would make it fail too.
func (p *versionPair) runTrial(s script) *upgradeTrial {
	return p.runTrialUntil(inRollback, s, settings{})
}

// runTrialUntil is like exchange, but may leave out the stages after the given one.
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

// runTrialFor is like exchange, but runs only what can show a mismatch like m.
func (p *versionPair) runTrialFor(m *mismatch, s script, how settings) *upgradeTrial {
	switch start := m.trial.start; {
	case start == nil:
		return p.runTrialUntil(m.rule.stage, s, how)
	case s.UpTo(s.Cut).Commands() == 0: // a replay needs an old command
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
func (x *upgradeTrial) oldLog() script { return x.script.UpTo(x.script.Cut) }

// runFrom restores a snapshot into a new machine unless it is nil, and applies the entries of the script in the range
// [from, to). It then reads the state, and takes a snapshot.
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

// remove takes an entry out of the script, so that it does not hide what follows. times counts the removals.
// After too many, the later entries on its side of the upgrade go too.
func (x *upgradeTrial) remove(at, times int) {
	end := at + 1
	switch {
	case times < maxDropped:
	case at < x.script.Cut:
		end = x.script.Cut
	default:
		end = len(x.script.Entries)
	}
	x.script = x.script.Without(at, end)
}

// removeFailed is remove for a failure that says nothing about the upgrade. Each further hang would cost seconds.
func (x *upgradeTrial) removeFailed(v *version, f *session.Failure, times int) {
	if f.Is(session.Hang) {
		times = maxDropped
		x.ledger.caveat(fmt.Sprintf("some logs ended early, since %s of the %s version hung", f.Method, v.name))
		v.search.mixer.AvoidLoss(x.script, x.script.Entries[f.At])
	}
	x.remove(f.At, times)
}

// abandonAt ends the log at a failure that the other version has no part in.
func (x *upgradeTrial) abandonAt(v *version, f *session.Failure) {
	v.abandon(&abandonment{reason: fmt.Sprintf("in the %s version, %s", v.name, v.failureText(f))})
}

// replayOldLog applies the old log on both versions. It removes the entries whose outcomes differ, and reports whether
// both versions have then saved a snapshot.
func (x *upgradeTrial) replayOldLog() bool {
	for times := 1; x.oldLog().Commands() > 0; times++ {
		x.oldRun = x.runFrom(x.old, nil, 0, x.script.Cut)
		if x.abandoned() != nil {
			return false
		}
		x.search.learnValid(x.oldLog().Entries, x.oldRun)
		if f := x.oldRun.failure; f.IsAtEntry() {
			x.removeFailed(x.old, f, times)
			continue
		}

		x.newRun = x.runFrom(x.new, nil, 0, x.script.Cut)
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

// blameOldEntry adds the failure of the new version at an entry that the old one has applied.
func (x *upgradeTrial) blameOldEntry(f *session.Failure) {
	if f.WaitsOnChannel() {
		return
	}

	m := x.failureOf(x.new, oldLogFails, f)
	m.script = x.script.UpTo(f.At + 1)
	m.isAtNewCommand = x.isNewCommand(f.At, session.Reply{Kinds: f.Response.Kinds})
	e := x.script.Entries[f.At]
	x.add(m.unusualIf(!e.IsConfiguration() && !x.search.isValid(e) || x.hasUntestedEntry(m.script)))
}

// hasUntestedEntry reports whether the old version has tests, and the old log of s has an entry that they lack.
func (x *upgradeTrial) hasUntestedEntry(s script) bool {
	hasTests := len(x.inputs.Given) > 0 || x.search.skipsTests
	return hasTests && slices.ContainsFunc(s.Entries[:s.Cut], x.inputs.IsGenerated)
}

func (x *upgradeTrial) checkBothSaved() bool {
	x.old.noteChanges(x.oldRun)
	x.new.noteChanges(x.newRun)

	x.hasOnlyLog = x.search.hasOnlyLogs() && x.oldRun.isComplete() && x.oldRun.Final == nil

	switch f := x.newRun.failure; {
	case x.oldRun.failure != nil && !x.hasOnlyLog:
		x.abandonAt(x.old, x.oldRun.failure)
	case x.hasOnlyLog && x.new.program.NeverSnapshots && x.newRun.isComplete():
	case f.WaitsOnChannel(), x.hasOnlyLog && x.new.mayDeclinePersist(f):
		x.abandonAt(x.new, f)
	case f != nil:
		x.add(x.failureOf(x.new, oldLogFails, f).unusualIf(x.hasUntestedEntry(x.script)))
	}
	return x.oldRun.Final != nil && x.newRun.Final != nil
}

// upgradeStates are the machines that have restored the snapshots of the old log.
type upgradeStates struct {
	// newFromOld and fromNew are of the new version.
	newFromOld, newFromNew *restoredMachine
	// These are of the old version. They have restored its own snapshot, that of the new version, and that of fromOld.
	oldFromOld, oldFromNew, roundTrip *restoredMachine

	// hasDiverged is set if fromOld and fromNew differ in old data. newKinds has the other places in which they do.
	hasDiverged      bool
	newStatePatterns []string
}

// restoreSnapshots returns nil unless the new version has restored both snapshots.
func (x *upgradeTrial) restoreSnapshots() *upgradeStates {
	cut := x.script.Cut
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
		// Two machines that have restored nothing would always agree.
		if x.new.mayHaveData(s.newFromOld) || x.new.mayHaveData(s.newFromNew) && x.old.mayHaveData(s.oldFromOld) {
			x.search.tally.restored.Store(true)
		}
		s.oldFromNew = x.restore(x.old, newSnapshot, cut)
		s.roundTrip = x.restore(x.old, s.newFromOld.saved, cut)
		return s
	}
	return nil
}
