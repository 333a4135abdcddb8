package fsmcheck

import (
	"cmp"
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
			x := p.exchange(s, settings{})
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

// pursue confirms a mismatch, shrinks it, and enters it into the ledger.
func (p *pair) pursue(m *mismatch) {
	confirmed, isNoise := p.confirm(m)
	headline := headlineOf([]*mismatch{m})
	switch {
	case isNoise, p.loss() != nil:
		return
	case confirmed == nil:
		p.ledger.giveUp(m, "this was seen, but did not recur: "+headline)
		return
	case confirmed.denial() != "":
		p.ledger.giveUp(m, headline+deniedClause(confirmed.denial()))
		return
	}

	if shrunk := p.shrink(confirmed); shrunk != confirmed {
		shrunk, _ = p.confirm(shrunk)
		confirmed = cmp.Or(shrunk, confirmed)
	}
	all := confirmed.withOthers()
	v := p.describe(all)
	v.ShrunkFrom = m.script.commands()
	p.ledger.add(all, v)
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
	x := p.exchange(s, settings{})
	p.forgetLoss()

	i := slices.IndexFunc(x.found, func(other *mismatch) bool { return other.rule == m.rule && other.key() == m.key() })
	if i < 0 {
		return nil
	}
	return x.found[i]
}

// confirm returns m as it appears again, or nil. A violation must do so with each machine in a new process. isNoise is
// set if m is gone after a version has been found to differ from itself.
func (p *pair) confirm(m *mismatch) (confirmed *mismatch, isNoise bool) {
	if m.failure == "" {
		p.learnNoise(m.script)
	}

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
	return confirmed, confirmed == nil && m.failure == "" && len(p.noise) > 0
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
