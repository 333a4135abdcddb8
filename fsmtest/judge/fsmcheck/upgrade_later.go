package fsmcheck

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// After an upgrade, two machines of the new version apply the script's later entries. The "upgraded" machine has
// restored the old version's snapshot, and the "control" machine the new version's snapshot of the same log. Their
// failures, replies and final snapshots must agree.

// continueAfterUpgrade applies the later entries on both machines, and adds the mismatches. It does nothing after a
// violation at the upgrade itself.
func (x *upgradeTrial) continueAfterUpgrade(s *upgradeStates) {
	isReported := func(m *mismatch) bool { return m.isViolation() && m.rule.stage == atUpgrade }
	if x.abandoned() != nil || slices.ContainsFunc(x.found, isReported) {
		return
	}

	upgraded, control := x.applyLaterEntries()
	if x.abandoned() != nil {
		return
	}
	if upgraded.failure != nil {
		x.blameOldSnapshot(upgraded, control)
		return
	}
	x.search.countLater(x.script, upgraded)
	if s.oldFromOld.state != nil {
		x.checkRollback(x.script, x.restore(x.old, upgraded.Final, len(x.script.Entries)))
	}

	if s.hasDiverged {
		x.ledger.caveat("where old data differed without a violation, later replies and states were not compared")
	} else if !x.compareLaterReplies(upgraded, control) {
		x.compareDrift(s, upgraded, control)
		x.tryLaterEntriesOnOld(upgraded)
	}
}

// applyLaterEntries returns the runs of the upgraded machine and of the control. It first removes the entries at which
// the control fails, since no old snapshot has caused those failures.
func (x *upgradeTrial) applyLaterEntries() (upgraded, control *runResult) {
	x.settings.properties = check.AfterEachCall
	defer func() { x.settings.properties = 0 }()

	for times := 1; ; times++ {
		control = x.runFrom(x.new, x.newRun.Final, x.script.SnapshotAt, len(x.script.Entries))
		if !control.failure.IsAtEntry() || x.abandoned() != nil {
			return x.runFrom(x.new, x.oldRun.Final, x.script.SnapshotAt, len(x.script.Entries)), control
		}
		x.warnIfNeedsOldLog(control.failure)
		x.removeFailed(x.new, control.failure, times)
	}
}

// warnIfNeedsOldLog warns of a runtime error or a broken property at a new entry, if the later entries succeed on an
// empty machine. The failure then needs the old log, or the Restore after it. It is no violation, since new entries
// might lead to the same state.
func (x *upgradeTrial) warnIfNeedsOldLog(f *session.Failure) {
	if (!f.Response.IsRuntimeError && !f.IsProperty()) || x.search.isValid(x.script.Entries[f.At]) {
		return
	}
	if alone := x.runFrom(x.new, nil, x.script.SnapshotAt, f.At+1); alone.failure == nil {
		x.add(x.laterFailureOf(newEntryFails, f))
	}
}

// blameOldSnapshot adds the mismatch for a failure of the upgraded machine, unless the new version alone is to blame.
func (x *upgradeTrial) blameOldSnapshot(upgraded, control *runResult) {
	f, own := upgraded.failure, control.failure
	switch {
	case own == nil || own.Method != f.Method || own.At != f.At:
		x.add(x.laterFailureOf(upgradedFails, f))
	case f.IsProperty() && x.acceptsProperty(f):
	case f.IsProperty() && len(control.Replies) == 0: // it fails on the old data, before any later entry
		x.add(x.failureOf(x.new, oldDataIsInvalid, f).unusualIf(x.hasUntestedEntry(x.script)))
	default:
		x.abandonAt(x.new, own)
	}
}

func (x *upgradeTrial) acceptsProperty(f *session.Failure) bool {
	return x.options.Accepted.Accepts(accept.In(accept.Property, f.Method))
}

// laterFailureOf returns the mismatch for a failure of the new version after the upgrade.
func (x *upgradeTrial) laterFailureOf(r *upgradeRule, f *session.Failure) *mismatch {
	m := x.failureOf(x.new, r, f)
	m.script = x.script
	if f.IsAtEntry() {
		m.script = x.script.UpTo(f.At + 1)
	}
	return m
}

// compareDrift compares the states that the last snapshots of the two machines restore. It skips the places that
// already differed at the upgrade.
func (x *upgradeTrial) compareDrift(s *upgradeStates, upgraded, control *runResult) {
	end := len(x.script.Entries)
	a, b := x.restore(x.new, upgraded.Final, end), x.restore(x.new, control.Final, end)
	if a.state == nil && a.failure != nil && b.state != nil {
		x.add(x.laterFailureOf(upgradedFails, a.failure))
	}

	drift := slices.DeleteFunc(x.compare(x.new, laterRole, a, b), func(d image.Difference) bool {
		return x.new.differsWhenEmpty(d) || x.isReencoded(d) || slices.Contains(s.newStatePatterns, d.Kind)
	})

	// State that only the new version has, and that already differed at the upgrade, may move to another place together
	// with its row. That does harm only once it changes data that the old version sees too.
	if s.newStatePatterns != nil && len(drift) > 0 {
		first, second := x.restore(x.old, upgraded.Final, end), x.restore(x.old, control.Final, end)
		seen := withoutProvisional(x.seenByOld(laterRole, first, second))
		if first.state != nil && second.state != nil && len(seen) == 0 {
			return
		}
	}
	for _, d := range drift {
		m := x.differenceOf(statesDrift, d)
		m.script = x.script
		x.add(m)
	}
}
