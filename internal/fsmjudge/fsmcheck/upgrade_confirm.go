package fsmcheck

import (
	"slices"
	"time"
)

// pursueAll reports the new mismatches of an exchange. Warnings beside a violation are likely its consequences.
func (p *pair) pursueAll(found []*mismatch) {
	hasViolation := slices.ContainsFunc(found, (*mismatch).failsUpgrade)

	tried := map[string]bool{}
	for _, m := range found {
		if tried[m.key()] || hasViolation && !m.failsUpgrade() || !p.ledger.isOpen(m) {
			continue
		}
		tried[m.key()] = true

		// A finding must not seem to need generated entries.
		if s := p.withoutGenerated(m.script); len(s.entries) < len(m.script.entries) {
			x := p.exchange(s)
			p.forgetLoss()
			p.pursueAll(x.found)
		}
		if p.ledger.isOpen(m) {
			p.pursue(m)
		}
	}
}

func (p *pair) withoutGenerated(s script) script {
	for i := len(s.entries) - 1; i >= 0; i-- {
		if p.isGenerated(s, i) {
			s = s.without(i, i+1)
		}
	}
	return s
}

// pursue shrinks a mismatch, confirms it, and enters it into the ledger.
func (p *pair) pursue(m *mismatch) {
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

	switch headline := headlineOf([]*mismatch{m}); {
	case p.loss() != nil:
	case confirmed == nil:
		p.ledger.giveUp(m, "this was seen, but did not recur: "+headline)
	case confirmed.denial() != "":
		p.ledger.giveUp(m, headline+deniedClause(confirmed.denial()))
	default:
		all := confirmed.withOthers()
		v := p.describe(all)
		v.ShrunkFrom = m.script.commands()
		p.ledger.add(all, v)
	}
}

// denial is like finding.denial.
func (m *mismatch) denial() string {
	if m.failure != "" {
		return m.exchange.deniedEver
	}
	return m.exchange.denied
}

// repeat judges a script, and returns the mismatch that is like m, or nil.
func (p *pair) repeat(m *mismatch, s script) *mismatch {
	x := p.exchangeUntil(m.rule.stage, s, settings{})
	p.forgetLoss()

	i := slices.IndexFunc(x.found, func(other *mismatch) bool { return other.rule == m.rule && other.key() == m.key() })
	if i < 0 {
		return nil
	}
	return x.found[i]
}

// confirm returns m as it appears again, or nil. A violation must do so with each machine in a new process.
func (p *pair) confirm(m *mismatch) (confirmed *mismatch) {
	recur := func() {
		confirmed = m
		for n := 0; n < recurrences && confirmed != nil; n++ {
			confirmed = p.repeat(m, m.script)
		}
	}
	if m.isViolation {
		p.old.inNewProcesses(func() { p.new.inNewProcesses(recur) })
	} else {
		recur()
	}
	return confirmed
}

// shrink returns m with fewer entries, or m.
func (p *pair) shrink(m *mismatch) *mismatch {
	until := time.Now().Add(briefShrinkTime)
	if m.isViolation {
		until = time.Now().Add(shrinkTime)
	}

	// The shrinkers keep each script that fails, so the last is the shortest.
	w := &check{}
	w.try = func(s script) *finding {
		next := p.repeat(m, s)
		if next == nil {
			return nil
		}
		m = next
		return &finding{check: w, script: next.script}
	}
	withoutEvents(p.old.withoutPairs(p.old.shrink(&finding{check: w, script: m.script}, nil, until), until), until)
	return m
}
