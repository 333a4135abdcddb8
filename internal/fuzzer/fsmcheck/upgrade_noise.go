package fsmcheck

import (
	"cmp"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/fsmcheck/image"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/native/machine/protocol"
)

// observation names an image that an exchange has compared. The images of a group have the same types.
type observation struct {
	group, role string
	side        int
}

// noisyPlace is a Kind in the images of a group.
type noisyPlace struct{ group, kind string }

func (x *exchange) observe(group, role string, sides ...*image.Image) {
	for i, m := range sides {
		x.observed[observation{group, role, i}] = m
	}
}

// differences returns those between two images that are no noise.
func (x *exchange) differences(group, role string, a, b *image.Image) []image.Difference {
	x.observe(group, role, a, b)
	return slices.DeleteFunc(image.Distinct(a, b), func(d image.Difference) bool { return x.isNoise(group, d) })
}

// isNoise reports whether a version differs from itself at the place of d. The verdict then names that.
func (p *pair) isNoise(group string, d image.Difference) bool {
	if !p.noise[noisyPlace{group, d.Kind}] {
		return false
	}

	place := "replies"
	if group == p.old.name || group == p.new.name {
		place = areaOf(d)
	}
	p.ledger.update(func() { p.ledger.noisy = appendNew(p.ledger.noisy, place) })
	return true
}

// noteReads adds the variations of the sources that a run has read. Both versions read one clock, but the same random
// numbers or map order only if they make the same calls.
func (x *exchange) noteReads(run *result) {
	for _, in := range []phase{inApply, inSnapshots} {
		for _, source := range sourcesOf(run.sites[in]) {
			for variant := 1; variant <= 2 && (source == protocol.MapOrder || source == protocol.Random); variant++ {
				x.reads = appendNew(x.reads, settings{phase: in, variation: protocol.Variation{Source: source, Variant: variant}})
			}
		}
	}
}

// isOnlyNoise reports whether m lies where a version differs from itself. That is no fault of the upgrade.
func (p *pair) isOnlyNoise(m *mismatch) bool {
	if m.failure != "" {
		return false
	}
	p.learnNoise(m)
	return len(p.noise) > 0 && p.repeat(m, m.script) == nil
}

// learnNoise adds the places that differ if the script of m runs in other processes, or with a varied source.
func (p *pair) learnNoise(m *mismatch) {
	base := p.exchangeUntil(m.rule.stage, m.script, settings{})
	p.old.stopProcess()
	p.new.stopProcess()

	var found []noisyPlace
	for _, how := range append([]settings{{}}, base.reads...) {
		p.forgetLoss()
		for at, other := range p.exchangeUntil(m.rule.stage, m.script, how).observed {
			for _, d := range image.Distinct(cmp.Or(base.observed[at], other), other) {
				found = append(found, noisyPlace{at.group, d.Kind})
			}
		}
	}
	p.forgetLoss()

	for _, place := range found {
		p.noise[place] = true
	}
}
