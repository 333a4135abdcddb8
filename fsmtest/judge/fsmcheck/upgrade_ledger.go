package fsmcheck

import (
	"cmp"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// upgradeLedger collects the mismatches between the two versions of an Upgrade, so that each cause is reported once. It
// keeps them in the ledger of the old version's search.
type upgradeLedger struct {
	*ledger
	// changedEffects has the fields for which effectDiffers has been reported, and which leave the upgrade undecided.
	// The ledger's lock guards it.
	changedEffects []string
}

// violationOf returns the reported violation with a cause, or nil. The caller holds the lock.
func (l *upgradeLedger) violationOf(cause string) *Violation {
	i := slices.IndexFunc(l.violations, func(v *Violation) bool { return slices.Contains(v.causes, cause) })
	if i < 0 {
		return nil
	}
	return l.violations[i]
}

// isOpen reports whether a mismatch still needs a report.
func (l *upgradeLedger) isOpen(m *mismatch) (is bool) {
	l.update(func() { is = l.isOpenLocked(m) })
	return is
}

func (l *upgradeLedger) isOpenLocked(m *mismatch) bool {
	// A violation explains the other mismatches of its cause. But a violation of the rollback must not hide a defect of
	// the upgrade in the same field.
	v := cmp.Or(l.violationOf(m.cause), l.violationOf(m.alias))
	isExplained := (v != nil && (v.Problem == fsmlog.Upgrades || !m.failsUpgrade())) ||
		(m.isUnusual && slices.Contains(l.changedEffects, m.subject))
	return !l.isDecidedLocked() && !l.known[m.key()] && !isExplained
}

// add records the confirmed mismatch all[0], and the other mismatches that its report v shows.
func (l *upgradeLedger) add(all []*mismatch, v *Violation) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.isOpenLocked(all[0]) { // another worker was faster
		return
	}

	for _, m := range all {
		l.known[m.key()] = true
		if m.changesEffect() {
			l.changedEffects = ordered.Add(l.changedEffects, m.subject)
		}
	}
	if all[0].isViolation() {
		l.addViolation(v)
	} else {
		l.warnings = append(l.warnings, v)
	}
}

// addUnreportable records a mismatch that has not recurred, or that a denial of the sandbox may have caused. A possible
// violation makes the search undecided. After maxUnconfirmed times, the mismatch is ignored.
func (l *upgradeLedger) addUnreportable(m *mismatch, reason string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unconfirmed[m.key()]++
	if l.unconfirmed[m.key()] == 1 && (m.isViolation() || m.changesEffect()) {
		l.undecidedReasons = ordered.Add(l.undecidedReasons, reason)
	} else if l.unconfirmed[m.key()] == 1 && m.isUpgradeDifference {
		l.caveats = ordered.Add(l.caveats, reason)
	}
	if l.unconfirmed[m.key()] == maxUnconfirmed {
		l.known[m.key()] = true
	}
}
