package fsmcheck

import (
	"slices"
	"time"
)

// reportAll reports the new mismatches of an exchange. Warnings beside a violation are likely its consequences.
func (p *versionPair) reportAll(found []*mismatch) {
	hasViolation := slices.ContainsFunc(found, (*mismatch).failsUpgrade)

	tried := map[defectKey]bool{}
	for _, m := range found {
		if tried[m.key()] || hasViolation && !m.failsUpgrade() || !p.ledger.isOpen(m) {
			continue
		}
		tried[m.key()] = true

		// A finding must not seem to need generated entries.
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

// report shrinks a mismatch, confirms it, and enters it into the ledger.
func (p *versionPair) report(m *mismatch) {
	if p.isOnlyNoise(m) {
		return
	}

	// New processes are slow, so the whole log gets them only if the shortest does not recur.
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

// repeat judges a script, and returns the mismatch that is like m, or nil.
func (p *versionPair) repeat(m *mismatch, s script) *mismatch {
	x := p.runTrialFor(m, s, settings{})
	p.clearAbandoned()

	i := slices.IndexFunc(x.found, func(other *mismatch) bool { return other.rule == m.rule && other.key() == m.key() })
	if i < 0 {
		return nil
	}
	return x.found[i]
}

// confirm returns m as it appears again, or nil. A violation must do so with each machine in a new process.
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
		if next == nil || next.denial() != "" && m.denial() == "" { // a replay would be undecided
			return s, false
		}
		m = next
		return m.script, true
	}}
	if m.script.Cut == len(m.script.Entries) { // the old version cannot rewrite the new one's commands
		relinker{runner: p.old.runner, k: &k, base: func() *runResult { return m.trial.oldRun }}.removeRanges(0)
	} else {
		k.removeRanges(0)
	}
	k.removePairs()
	k.removeTermsAndGaps()
	return m
}
