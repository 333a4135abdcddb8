package fsmcheck

import (
	"slices"
	"time"
)

// A mismatch is a finding about the two versions of an upgrade, and a trial is the set of runs that has shown it. This
// file takes a mismatch from its first appearance to the ledger: it rules out nondeterminism of either version, shrinks
// the script, and confirms the result.

// reportAll reports the new mismatches of a trial. If one is a violation of the upgrade, it skips the warnings and the
// mismatches of the rollback, which are likely its consequences.
func (p *versionPair) reportAll(found []*mismatch) {
	hasViolation := slices.ContainsFunc(found, (*mismatch).failsUpgrade)

	tried := map[defectKey]bool{}
	for _, m := range found {
		if tried[m.key()] || (hasViolation && !m.failsUpgrade()) || !p.ledger.isOpen(m) {
			continue
		}
		tried[m.key()] = true

		// A report must not claim to need generated entries if the recorded entries show the defect too.
		if s := withoutGenerated(m.script, p.isGenerated); len(s.Entries) < len(m.script.Entries) {
			x := p.runTrialFor(m, s, settings{})
			p.clearAbandoned()
			p.reportAll(x.found)
		}
		if p.ledger.isOpen(m) {
			p.report(m)
		}
	}
}

// report shrinks a mismatch, confirms it, and adds it to the ledger.
func (p *versionPair) report(m *mismatch) {
	if p.isOnlyNoise(m) {
		return
	}

	// Confirming in new processes is slow, so the whole script is confirmed only if the shrunk script does not recur.
	var confirmed *mismatch
	if shrunk := p.shrink(m); shrunk != m && !p.isOnlyNoise(shrunk) {
		confirmed = p.confirm(shrunk)
	} else if shrunk != m && p.isOnlyNoise(m) {
		return
	}
	if confirmed == nil {
		confirmed = p.confirm(m)
	}

	denied := ""
	if confirmed != nil {
		denied = confirmed.denial()
	}
	switch headline := headlineOf([]*mismatch{m}); {
	case p.abandoned() != nil:
	case confirmed == nil:
		p.ledger.addUnreportable(m, "this was seen, but did not recur: "+headline)
	case denied != "":
		p.ledger.addUnreportable(m, headline+deniedClause(denied))
	default:
		all := confirmed.withOthers()
		v := p.describe(all)
		v.ShrunkFrom = m.script.Commands()
		p.ledger.add(all, v)
	}
}

// repeat runs a trial of a script, and returns the mismatch with the rule and the key of m, or nil.
func (p *versionPair) repeat(m *mismatch, s script) *mismatch {
	x := p.runTrialFor(m, s, settings{})
	p.clearAbandoned()

	i := slices.IndexFunc(x.found, func(other *mismatch) bool { return other.rule == m.rule && other.key() == m.key() })
	if i < 0 {
		return nil
	}
	return x.found[i]
}

// confirm returns m as it appears again, or nil. A violation must recur with each machine in a new process.
func (p *versionPair) confirm(m *mismatch) (confirmed *mismatch) {
	recur := func() {
		confirmed = m
		for n := 0; n < recurrences && confirmed != nil; n++ {
			confirmed = p.repeat(m, m.script)
		}
	}
	if m.isViolation() {
		p.old.inNewProcesses(func() { p.new.inNewProcesses(recur) })
	} else {
		recur()
	}
	return confirmed
}

// shrink returns m with fewer entries, or m.
func (p *versionPair) shrink(m *mismatch) *mismatch {
	until := time.Now().Add(briefShrinkTime)
	if m.isViolation() {
		until = time.Now().Add(shrinkTime)
	}

	k := shrinker{best: m.script, deadline: until, fails: func(s script) (script, bool) {
		next := p.repeat(m, s)
		if next == nil || (next.denial() != "" && m.denial() == "") { // a replay would be undecided
			return s, false
		}
		m = next
		return m.script, true
	}}

	// Relinking rewrites commands in the old version's format, so it needs a script without entries after the upgrade.
	if m.script.SnapshotAt == len(m.script.Entries) {
		relinker{runner: p.old.runner, k: &k, base: func() *runResult { return m.trial.oldRun }}.removeRanges(0)
	} else {
		k.removeRanges(0)
	}
	k.removePairs()
	k.removeTermsAndGaps()
	return m
}
