package fsmcheck

import (
	"slices"
	"strings"
	"sync"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// compareStates judges the machines at the upgrade.
func (x *upgradeTrial) compareStates(s *upgradeStates) {
	forward := x.compare(x.new, upgradeRole, s.newFromOld, s.newFromNew)
	backward, roundTrip := x.seenByOld(rollbackRole, s.oldFromOld, s.oldFromNew), x.seenByOld(roundTripRole, s.oldFromOld, s.roundTrip)
	if len(forward) > 0 {
		x.classifyDifferences(s, forward, oldView{all: slices.Concat(backward, roundTrip),
			isLossless: len(withoutProvisional(roundTrip)) == 0})
	}
	x.findLostValues(s)
	x.compareUnread(s)

	if s.oldFromOld.state == nil {
		x.ledger.caveat("the old version cannot restore some of its own snapshots, so those had no rollback")
		return
	}
	x.checkRollback(x.oldLog(), s.oldFromNew, s.roundTrip)

	// That the old version sees a change of Apply is no defect of the rollback.
	backward = slices.DeleteFunc(backward, func(d image.Difference) bool { return overlapsAny(d, forward) })
	for _, d := range slices.Concat(backward, roundTrip) {
		x.add(x.differenceOf(rollbackDiffers, d))
	}
}

// oldView is what the old version sees in the new one's snapshots.
type oldView struct {
	all []image.Difference
	// isLossless is set if it sees no difference after a round trip.
	isLossless bool
}

// classifyDifferences adds the differences between the new version's machines. The old version decides which are in old data.
func (x *upgradeTrial) classifyDifferences(s *upgradeStates, forward []image.Difference, seen oldView) {
	isBlind := s.oldFromOld.state == nil || s.oldFromNew.state == nil
	restoresAll := !isBlind && s.roundTrip.state != nil && seen.isLossless
	restored := keptPaths(s.oldFromOld, s.newFromOld)

	// Fields may have other names now. So a difference without a counterpart may be that of any field.
	unmatched := slices.IndexFunc(seen.all, func(d image.Difference) bool {
		return !d.Provisional && !overlapsAny(d, forward) && !x.acceptsLoss(d)
	})

	for _, d := range forward {
		hasLoss := x.isMigratedWithLoss(s, d)
		isOldData := hasLoss || overlapsAny(d, seen.all)
		switch {
		case x.new.differsWhenEmpty(d):
			x.add(x.differenceOf(emptyStateDiffers, d))
		case !hasLoss && x.isReencoded(d):
			x.add(x.differenceOf(encodingDiffers, d))
		case isOldData || isBlind || unmatched >= 0:
			m := x.differenceOf(stateDiffers, d)
			if !isOldData && !isBlind {
				m.hint = "It may be the old version's " + areaOf(seen.all[unmatched]) + ", which a rollback changes. " +
					"If that field is gone on purpose, name it in //lockstep:drop."
			}

			// If Restore has lost nothing, Apply has changed. That is a changed outcome, though no reply shows it.
			isOutcome := restoresAll || restored[d.Path] || d.After == nil
			x.add(m.unusualIf(isOutcome && x.hasUntestedEntry(x.script)))
			s.hasDiverged = s.hasDiverged || !d.Provisional
		default:
			x.add(x.differenceOf(newStateDiffers, d))
			s.newStatePatterns = ordered.Add(s.newStatePatterns, d.Kind)
		}
	}
}

// seenByOld returns the differences between two machines of the old version that are in its own data.
func (x *upgradeTrial) seenByOld(role string, own, other *restoredMachine) []image.Difference {
	ownTexts := sync.OnceValue(func() string { return strings.Join(textsOf(own.raw), "\n") })
	return slices.DeleteFunc(x.compare(x.old, role, own, other), func(d image.Difference) bool {
		return x.old.differsWhenEmpty(d) || x.isReencoded(d) || isUnknownName(d, ownTexts)
	})
}

// acceptsLoss reports whether the owner has accepted that a field of the old version is gone.
func (x *upgradeTrial) acceptsLoss(d image.Difference) bool {
	return slices.ContainsFunc([]accept.Check{accept.LostData, accept.LostValue}, func(c accept.Check) bool {
		return x.options.Accepted.Accepts(NameOf(c, d)) || AcceptsDeclared(x.options.Accepted, c, d)
	})
}

// overlapsAny reports whether the place of d contains that of one of the others, or lies in it.
func overlapsAny(d image.Difference, others []image.Difference) bool {
	return slices.ContainsFunc(others, func(other image.Difference) bool { return areNested(d.Kind, other.Kind) })
}

// checkRollback adds the first failure of the old version to restore a snapshot that the new one has taken after s.
func (x *upgradeTrial) checkRollback(s script, restored ...*restoredMachine) {
	for _, r := range restored {
		if r.state == nil && r.failure != nil && !x.has(rollbackFails) {
			m := x.failureOf(x.old, rollbackFails, r.failure)
			m.script = s
			x.add(m)
		}
	}
}
