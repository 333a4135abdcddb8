package fsmcheck

import (
	"slices"
	"strings"
	"sync"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/fsmcheck/image"
	"github.com/lockstep-raft/lockstep/internal/goprogram/accept"
)

// compareStates judges the machines at the upgrade. The old version decides whether a difference is in data that it has.
func (x *exchange) compareStates(s *states) {
	forward := x.compare(x.new, "upgrade", s.fromOld, s.fromNew)
	backward, roundTrip := x.seenByOld("rollback", s.own, s.back), x.seenByOld("round trip", s.own, s.roundTrip)
	seen := slices.Concat(backward, roundTrip)

	// Fields may have other names now. So a difference without a counterpart may be that of any field.
	isBlind := s.own.state == nil || s.back.state == nil
	mayBeRenamed := slices.ContainsFunc(seen, func(d image.Difference) bool {
		return !overlapsAny(d, forward) && !x.acceptsLoss(d)
	})
	restoresAll := !isBlind && s.roundTrip.state != nil && len(roundTrip) == 0

	for _, d := range forward {
		switch {
		case x.new.isStamp(d):
			x.add(x.differenceOf(stampDiffers, d))
		case isReencoded(d):
			x.ledger.caveat("the versions encode some values differently, which were compared only through replies")
			x.add(x.differenceOf(encodingDiffers, d))
		case isBlind || mayBeRenamed || overlapsAny(d, seen):
			// If Restore has lost nothing, Apply has changed. That is a changed outcome, though no reply shows it.
			isOutcome := restoresAll || d.After == nil
			x.add(x.differenceOf(stateDiffers, d).unusualIf(isOutcome && x.hasUntested(x.script)))
			s.hasDiverged = true
		default:
			x.add(x.differenceOf(newStateDiffers, d))
			s.newKinds = appendNew(s.newKinds, d.Kind)
		}
	}

	x.findLostValues(s)
	x.compareUnread(s)
	if s.own.state == nil {
		x.ledger.caveat("the old version cannot restore some of its own snapshots, so those had no rollback")
		return
	}

	x.checkRollback(x.oldLog(), s.back, s.roundTrip)
	for _, d := range seen {
		// A rollback that only undoes a change of Apply is no news.
		if !restoresAll || !s.hasDiverged {
			x.add(x.differenceOf(rollbackDiffers, d))
		}
	}
}

// seenByOld returns the differences between two machines of the old version that are in its own data.
func (x *exchange) seenByOld(role string, own, other *restoration) []image.Difference {
	ownTexts := sync.OnceValue(func() string { return strings.Join(textsOf(own.raw), "\n") })
	return slices.DeleteFunc(x.compare(x.old, role, own, other), func(d image.Difference) bool {
		return x.old.isStamp(d) || isReencoded(d) || isUnknownName(d, ownTexts)
	})
}

// acceptsLoss reports whether the owner has accepted that a field of the old version is gone.
func (x *exchange) acceptsLoss(d image.Difference) bool {
	return x.ledger.options.Accepted.Accepts(accept.In(accept.LostData, subjectOf(areaOf(d))))
}

// overlapsAny reports whether the place of d contains that of one of the others, or lies in it.
func overlapsAny(d image.Difference, others []image.Difference) bool {
	return slices.ContainsFunc(others, func(other image.Difference) bool {
		return hasPathPrefix(d.Kind, other.Kind) || hasPathPrefix(other.Kind, d.Kind)
	})
}

// checkRollback adds the first failure of the old version to restore a snapshot that the new one has taken after s.
func (x *exchange) checkRollback(s script, restored ...*restoration) {
	for _, r := range restored {
		if r.state == nil && r.failure != nil && !x.has(rollbackFails) {
			m := x.failureOf(x.old, rollbackFails, r.failure)
			m.script = s
			x.add(m)
		}
	}
}

// goOn applies the later entries on both machines of the new version.
func (x *exchange) goOn(s *states) {
	isReported := func(m *mismatch) bool { return m.isViolation && m.rule.stage == atUpgrade }
	if x.loss() != nil || slices.ContainsFunc(x.found, isReported) {
		return
	}

	upgraded, control := x.applyLaterEntries()
	switch {
	case x.loss() != nil:
		return
	case upgraded.failure != nil:
		x.blameOldSnapshot(upgraded, control)
		return
	case s.hasDiverged:
		x.ledger.caveat("where old data differed without a violation, later replies and states were not compared")
		return
	case x.compareLaterReplies(upgraded, control):
		return
	}

	x.compareDrift(s, upgraded, control)
	if s.own.state != nil {
		x.checkRollback(x.script, x.restore(x.old, upgraded.saved(), len(x.script.entries)))
		x.tryOnOld(upgraded)
	}
}

// applyLaterEntries returns the runs after the old snapshot and after the new one. It removes the entries at which the
// new version fails without any old snapshot.
func (x *exchange) applyLaterEntries() (upgraded, control *result) {
	x.settings.judgesProperties = true
	defer func() { x.settings.judgesProperties = false }()

	for times := 1; ; times++ {
		control = x.runFrom(x.new, x.replayed.saved(), x.script.cut, len(x.script.entries))
		if !control.failure.isAtEntry() || x.loss() != nil {
			return x.runFrom(x.new, x.original.saved(), x.script.cut, len(x.script.entries)), control
		}
		x.removeFailed(x.new, control.failure, times)
	}
}

// blameOldSnapshot adds the failure of the upgraded machine, unless the control has it too.
func (x *exchange) blameOldSnapshot(upgraded, control *result) {
	f := upgraded.failure
	if own := control.failure; own != nil && own.method == f.method && own.entry == f.entry {
		x.loseTo(x.new, own)
		return
	}

	m := x.failureOf(x.new, upgradedFails, f)
	m.script = x.script
	if f.isAtEntry() {
		m.script = x.script.upTo(f.entry + 1)
	}
	x.add(m)
}

// compareDrift compares what the last snapshots of the two machines restore.
func (x *exchange) compareDrift(s *states, upgraded, control *result) {
	end := len(x.script.entries)
	a, b := x.restore(x.new, upgraded.saved(), end), x.restore(x.new, control.saved(), end)
	if a.state == nil && a.failure != nil && b.state != nil {
		m := x.failureOf(x.new, upgradedFails, a.failure)
		m.script = x.script
		x.add(m)
	}

	drift := slices.DeleteFunc(x.compare(x.new, "drift", a, b), func(d image.Difference) bool {
		return x.new.isStamp(d) || isReencoded(d) || slices.Contains(s.newKinds, d.Kind)
	})

	// New state that differs already may move with its row. It does harm once it changes old data.
	if s.newKinds != nil && len(drift) > 0 {
		first, second := x.restore(x.old, upgraded.saved(), end), x.restore(x.old, control.saved(), end)
		if len(x.seenByOld("drift", first, second)) == 0 {
			return
		}
	}
	for _, d := range drift {
		m := x.differenceOf(statesDrift, d)
		m.script = x.script
		x.add(m)
	}
}
