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

// exchange is one upgrade. The entries before the script's cut are the old log, and the others follow the upgrade.
//
//	old log ─▶ old version ─▶ snapshot ─▶ new version: fromOld ─▶ later entries
//	       ╰─▶ new version ─▶ snapshot ─▶ new version: fromNew ─▶ later entries
//
// Both sides are restored machines of one program. A live machine also has counters, and state that no snapshot holds.
type exchange struct {
	*pair
	script   script
	settings settings

	// original and replayed are the runs of the old log on the old and the new version.
	original, replayed *result
	restorations       map[restorationKey]*restoration
	found              []*mismatch
	// hasOnlyLog is set if both versions have applied the old log, and the old one writes no snapshot of it.
	hasOnlyLog bool
	// start is set if the versions exchange a folder instead.
	start *diskStart

	// observed has all that was compared, and reads has the sources that the machines have read. Both are for learnNoise.
	observed map[observation]*image.Image
	reads    []settings
	denials  denials
}

// exchange judges a script. Each stage runs only if no mismatch of an earlier one would make it fail too.
func (p *pair) exchange(s script) *exchange { return p.exchangeUntil(inRollback, s, settings{}) }

// exchangeUntil is like exchange, but may leave out the stages after the given one.
func (p *pair) exchangeUntil(last upgradeStage, s script, how settings) *exchange {
	x := p.newExchange(s, how)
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
		x.goOn(states)
	}
	return x
}

// exchangeFor is like exchange, but runs only what can show a mismatch like m.
func (p *pair) exchangeFor(m *mismatch, s script, how settings) *exchange {
	switch start := m.exchange.start; {
	case start == nil:
		return p.exchangeUntil(m.rule.stage, s, how)
	case s.UpTo(s.Cut).Commands() == 0: // a replay needs an old command
		return p.newExchange(s, how)
	default:
		d := p.newOldDisk(s, how)
		d.skipsRestore = start.skipsRestore
		return d.judge(start.kill)
	}
}

func (p *pair) newExchange(s script, how settings) *exchange {
	return &exchange{pair: p, script: s, settings: how, restorations: map[restorationKey]*restoration{},
		observed: map[observation]*image.Image{}}
}

// oldLog returns the script up to the upgrade.
func (x *exchange) oldLog() script { return x.script.UpTo(x.script.Cut) }

// runFrom restores a snapshot into a new machine unless it is nil, and applies the entries of the script in the range
// [from, to). It then reads the state, and takes a snapshot.
func (x *exchange) runFrom(v *version, saved []byte, from, to int) *result {
	how := x.settings
	how.watchesFiles = saved == nil
	how.covers = saved == nil && v == x.old

	ops := append(check.Ops{session.Open{}}, clockAt(x.script, from)...)
	if saved != nil {
		ops = append(ops, session.Restore{Data: saved})
	}
	ops = slices.Concat(ops, x.script.Apply(from, to), check.Ops{session.CaptureEnd, session.FinalSnapshot{}})

	run := v.withProperties(ops, how.properties, func(ops check.Ops) *result { return v.attempt(how, ops) })
	if f := v.excuseEmptyState(run).failure; f != nil && v.program.UnsetField(&f.Response) != "" {
		x.ledger.caveat(metadata.UnsetCaveat(v.program.UnsetField(&f.Response)))
	}

	x.denials = x.denials.with(run)
	x.noteReads(run)
	return run
}

// remove takes an entry out of the script, so that it does not hide what follows. times counts the removals.
// After too many, the later entries on its side of the upgrade go too.
func (x *exchange) remove(at, times int) {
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
func (x *exchange) removeFailed(v *version, f *session.Failure, times int) {
	if f.Is(session.Hang) {
		times = maxDropped
		x.ledger.caveat(fmt.Sprintf("some logs ended early, since %s of the %s version hung", f.Method, v.name))
		v.search.mixer.AvoidLoss(x.script, x.script.Entries[f.At])
	}
	x.remove(f.At, times)
}

// abandonAt ends the log at a failure that the other version has no part in.
func (x *exchange) abandonAt(v *version, f *session.Failure) {
	v.abandon(&abandonment{reason: fmt.Sprintf("in the %s version, %s", v.name, v.failureText(f))})
}

// replayOldLog applies the old log on both versions. It removes the entries whose outcomes differ, and reports whether
// both versions have then saved a snapshot.
func (x *exchange) replayOldLog() bool {
	for times := 1; x.oldLog().Commands() > 0; times++ {
		x.original = x.runFrom(x.old, nil, 0, x.script.Cut)
		if x.abandoned() != nil {
			return false
		}
		x.search.learnValid(x.oldLog().Entries, x.original)
		if f := x.original.failure; f.IsAtEntry() {
			x.removeFailed(x.old, f, times)
			continue
		}

		x.replayed = x.runFrom(x.new, nil, 0, x.script.Cut)
		if x.abandoned() != nil {
			return false
		}
		if at := x.compareOutcomes(); at >= 0 {
			x.remove(at, times)
			continue
		}

		f := x.replayed.failure
		if !f.IsAtEntry() {
			return x.haveBothSaved()
		}
		x.blameOldEntry(f)
		x.removeFailed(x.new, f, times)
	}

	// No command is left, so there is nothing to count.
	x.original = &result{}
	return false
}

// mayDeclinePersist reports whether f is the error that Persist returns in a new machine too. f may be nil.
func (v *version) mayDeclinePersist(f *session.Failure) bool {
	return f != nil && f.Op == protocol.Persist && f.HasReturned() && v.isRefusalOfEmpty(f)
}

// blameOldEntry adds the failure of the new version at an entry that the old one has applied.
func (x *exchange) blameOldEntry(f *session.Failure) {
	if f.WaitsOnChannel() {
		return
	}

	m := x.failureOf(x.new, oldLogFails, f)
	m.script = x.script.UpTo(f.At + 1)
	m.isAtNewCommand = x.isNewCommand(f.At, session.Reply{Kinds: f.Response.Kinds})
	e := x.script.Entries[f.At]
	x.add(m.unusualIf(!e.IsConfiguration() && !x.search.isValid(e) || x.hasUntested(m.script)))
}

// hasUntested reports whether the old version has tests, and the old log of s has an entry that they lack.
func (x *exchange) hasUntested(s script) bool {
	hasTests := len(x.inputs.Given) > 0 || x.search.skipsTests
	return hasTests && slices.ContainsFunc(s.Entries[:s.Cut], x.inputs.IsGenerated)
}

func (x *exchange) haveBothSaved() bool {
	x.old.noteChanges(x.original)
	x.new.noteChanges(x.replayed)

	x.hasOnlyLog = x.search.hasOnlyLogs() && x.original.isComplete() && x.original.Final == nil

	switch f := x.replayed.failure; {
	case x.original.failure != nil && !x.hasOnlyLog:
		x.abandonAt(x.old, x.original.failure)
	case x.hasOnlyLog && x.new.program.NeverSnapshots && x.replayed.isComplete():
	case f.WaitsOnChannel(), x.hasOnlyLog && x.new.mayDeclinePersist(f):
		x.abandonAt(x.new, f)
	case f != nil:
		x.add(x.failureOf(x.new, oldLogFails, f).unusualIf(x.hasUntested(x.script)))
	}
	return x.original.Final != nil && x.replayed.Final != nil
}

// states are the machines that have restored the snapshots of the old log.
type states struct {
	// fromOld and fromNew are of the new version.
	fromOld, fromNew *restoration
	// These are of the old version. They have restored its own snapshot, that of the new version, and that of fromOld.
	own, back, roundTrip *restoration

	// hasDiverged is set if fromOld and fromNew differ in old data. newKinds has the other places in which they do.
	hasDiverged bool
	newKinds    []string
}

// restoreSnapshots returns nil unless the new version has restored both snapshots.
func (x *exchange) restoreSnapshots() *states {
	cut := x.script.Cut
	oldSnapshot, newSnapshot := x.original.Final, x.replayed.Final
	s := &states{own: x.restore(x.old, oldSnapshot, cut), fromOld: x.restore(x.new, oldSnapshot, cut),
		fromNew: x.restore(x.new, newSnapshot, cut)}

	switch {
	case x.abandoned() != nil:
	case s.fromOld.state == nil && s.own.state == nil:
		x.abandonAt(x.old, s.own.failure)
	case s.fromOld.failure.WaitsOnChannel():
		x.abandonAt(x.new, s.fromOld.failure)
	case s.fromOld.state == nil:
		x.add(x.failureOf(x.new, oldSnapshotFails, s.fromOld.failure))
	case s.fromNew.state == nil:
		x.abandonAt(x.new, s.fromNew.failure)
	default:
		// Two machines that have restored nothing would always agree.
		if x.new.mayHaveData(s.fromOld) || x.new.mayHaveData(s.fromNew) && x.old.mayHaveData(s.own) {
			x.search.tally.restored.Store(true)
		}
		s.back = x.restore(x.old, newSnapshot, cut)
		s.roundTrip = x.restore(x.old, s.fromOld.saved, cut)
		return s
	}
	return nil
}
