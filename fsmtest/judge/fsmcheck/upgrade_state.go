package fsmcheck

import (
	"slices"
	"strings"
	"sync"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// This file compares the states at the moment of an upgrade. Two machines of the new version have restored snapshots of
// the same log, one written by each version. If they differ in data that the old version has too, that is a violation.
// A difference in state that only the new version has is a warning. Fields may have been renamed, so the old version
// decides which is which: it restores the new version's snapshots, and shows what it sees there.
//
// The restored machines (upgradeStates) are:
//
//	newFromOld  the new version, from the old version's snapshot: an upgraded node
//	newFromNew  the new version, from its own snapshot: a node that has replayed the log
//	oldFromOld  the old version, from its own snapshot
//	oldFromNew  the old version, from the new version's snapshot: a rollback
//	roundTrip   the old version, from the snapshot of newFromOld: an upgrade and then a rollback
//
// A difference inside goleveldb (InLevelDB) is provisional, since that database's pending writes are guessed. Such a
// difference only warns, so it must not make another difference a violation, or turn off later comparisons.

// compareStates adds the mismatches between the restored machines, in the upgrade and in a rollback.
func (x *upgradeTrial) compareStates(s *upgradeStates) {
	forward := x.compare(x.new, upgradeRole, s.newFromOld, s.newFromNew)
	backward := x.seenByOld(rollbackRole, s.oldFromOld, s.oldFromNew)
	roundTrip := x.seenByOld(roundTripRole, s.oldFromOld, s.roundTrip)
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

	// A changed effect of Apply shows in both directions. It is a defect of the upgrade, and not of the rollback.
	backward = slices.DeleteFunc(backward, func(d image.Difference) bool { return overlapsAny(d, forward) })
	for _, d := range slices.Concat(backward, roundTrip) {
		x.add(x.differenceOf(rollbackDiffers, d))
	}
}

// oldView is what the old version sees in the new version's snapshots.
type oldView struct {
	// all has the differences from the state that the old version restores from its own snapshot.
	all []image.Difference
	// isLossless is set if the old version sees no difference in its own snapshot after the new version has restored
	// and saved that.
	isLossless bool
}

// classifyDifferences adds a mismatch for each of the differences forward between the new version's two machines. Its
// rule depends on whether the difference lies in old data.
func (x *upgradeTrial) classifyDifferences(s *upgradeStates, forward []image.Difference, seen oldView) {
	// If the old version cannot restore the snapshots, it shows nothing, and each difference counts as old data.
	isBlind := s.oldFromOld.state == nil || s.oldFromNew.state == nil
	restoresAll := !isBlind && s.roundTrip.state != nil && seen.isLossless
	restored := keptPaths(s.oldFromOld, s.newFromOld)

	// Fields may have other names now. So if the old version sees a difference that matches none of forward by its
	// path, any of them may be that difference.
	unmatched := slices.IndexFunc(seen.all, func(d image.Difference) bool {
		return !d.InLevelDB && !overlapsAny(d, forward) && !x.acceptsLoss(d)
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

			// Either Restore has lost old data, or the new Apply has another outcome for an old entry. Restore is not
			// to blame if a round trip loses nothing, if it has kept this value, or if only newFromOld has the value
			// (d.After is that of newFromNew). A changed outcome matters only if an old server has proposed the entry.
			// So if the log has an entry that the old tests lack, it is by default only a warning.
			isOutcome := restoresAll || restored[d.Path] || d.After == nil
			x.add(m.unusualIf(isOutcome && x.hasUntestedEntry(x.script)))
			s.hasDiverged = s.hasDiverged || !d.InLevelDB // hasDiverged turns off the comparison of later replies
		default:
			x.add(x.differenceOf(newStateDiffers, d))
			s.newStatePatterns = ordered.Add(s.newStatePatterns, d.Kind)
		}
	}
}

// seenByOld returns the differences between two machines of the old version that lie in data which that version knows.
func (x *upgradeTrial) seenByOld(role string, own, other *restoredMachine) []image.Difference {
	ownTexts := sync.OnceValue(func() string { return strings.Join(textsOf(own.raw), "\n") })
	return slices.DeleteFunc(x.compare(x.old, role, own, other), func(d image.Difference) bool {
		return x.old.differsWhenEmpty(d) || x.isReencoded(d) || isUnknownName(d, ownTexts)
	})
}

// acceptsLoss reports whether the user has accepted that a field of the old version is gone.
func (x *upgradeTrial) acceptsLoss(d image.Difference) bool {
	return slices.ContainsFunc([]accept.Check{accept.LostData, accept.LostValue}, func(c accept.Check) bool {
		return x.options.Accepted.Accepts(NameOf(c, d)) || AcceptsDeclared(x.options.Accepted, c, d)
	})
}

// overlapsAny reports whether the place of d contains that of one of the others, or lies in it. It compares
// Kind, such as .users[*].Age, and not Path, such as .users["ann"].Age, so the keys need not match.
func overlapsAny(d image.Difference, others []image.Difference) bool {
	return slices.ContainsFunc(others, func(other image.Difference) bool { return areNested(d.Kind, other.Kind) })
}

// checkRollback adds a mismatch for the first failure among restored. Those are machines of the old version that got a
// snapshot which the new version had taken after the script s.
func (x *upgradeTrial) checkRollback(s script, restored ...*restoredMachine) {
	for _, r := range restored {
		if r.state == nil && r.failure != nil && !x.has(rollbackFails) {
			m := x.failureOf(x.old, rollbackFails, r.failure)
			m.script = s
			x.add(m)
		}
	}
}
