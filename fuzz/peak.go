package fuzz

import (
	"bytes"
	"cmp"
	"math/bits"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// pathMilestones counts the way that a successful call took through the code.
type pathMilestones struct{}

func (pathMilestones) apply(w *walker, tn *turn) (bool, error) {
	key := value.Mix(value.Mix(0, uint64(tn.last.call.target.Center)), uint64(tn.last.path))
	w.milestones.reach(w.milestones.find(kindPath, key))
	return false, nil
}

// pairMilestones counts the success of the newest call in the history after the one before it.
type pairMilestones struct{}

func (pairMilestones) apply(w *walker, _ *turn) (bool, error) {
	h := w.history
	if h.older == nil {
		return false, nil
	}

	key := value.Mix(value.Mix(0, uint64(h.call.target.Center)), uint64(h.older.call.target.Center))
	if w.methods[h.call.target.Center].depth > 1 && w.methods[h.older.call.target.Center].depth > 1 {
		key = value.Mix(key, uint64(h.older.path))
	}
	if bytes.Equal(h.call.Caller, h.older.call.Caller) {
		key++
	}
	w.milestones.reach(w.milestones.find(kindPair, key))
	return false, nil
}

// gap is a comparison of two amounts in a property or a check.
type gap struct {
	// key identifies the place in the code, and which amount is greater.
	key uint64
	// closeness is the smaller amount divided by the greater.
	closeness float64
}

// gapMeter measures how nearly a failed call passed its last comparison of amounts, and the gaps in the properties
// after a successful one.
type gapMeter struct {
	// amountSites holds the places in the code at which amounts are compared.
	amountSites map[uint32]bool
}

func (m *gapMeter) apply(w *walker, tn *turn) (bool, error) {
	// The call's own comparisons come before w.checksFrom, and those of the invariants after it.
	comparisons := w.coverage.comparisons
	if !tn.last.failed {
		m.findAmountSites(w, comparisons, tn.last)
		tn.last.gaps = m.gapsIn(comparisons[w.checksFrom:])
		return false, nil
	}

	for _, c := range slices.Backward(comparisons[:w.checksFrom]) {
		if g, ok := m.gapOf(c); ok && !nearlyEqual(c) {
			tn.last.closeness = g.closeness
			break
		}
	}
	return false, nil
}

// findAmountSites marks the places at which an operand is a large integer of the call t or of a recent move.
func (m *gapMeter) findAmountSites(w *walker, comparisons []program.Comparison, t tried) {
	if !w.generator.WithProbability(25) {
		return
	}
	facts := slices.Concat(w.Stats.Messages.Facts(t.call.Arg), w.ReplyFacts(t.reply))
	if h := w.recentMove(); h != nil {
		facts = append(facts, h.facts...)
	}
	var amounts []uint64
	for _, f := range facts {
		if f.Class != value.Integer {
			continue
		}
		if n := f.Integer(); n.BitLen() > 16 && n.BitLen() < 56 && len(amounts) < 32 {
			amounts = append(amounts, uint64(n.Int64()))
		}
	}
	isAmount := func(operand uint64) bool { // with a few low bits for a compiler's tag
		return slices.ContainsFunc(amounts, func(n uint64) bool {
			shift := bits.Len64(operand) - bits.Len64(n)
			return shift >= 0 && shift <= 4 && operand>>shift == n
		})
	}
	for _, c := range comparisons {
		if !nearlyEqual(c) && min(c.A, c.B) > 100*trifle && (isAmount(c.A) || isAmount(c.B)) {
			m.amountSites[c.Site] = true
		}
	}
}

// nearlyEqual reports whether the operands of c differ by at most a thousandth. They are then mostly one amount in two
// forms, as in a check for overflow.
func nearlyEqual(c program.Comparison) bool { return max(c.A, c.B)-min(c.A, c.B) <= c.A>>10 }

// maxAmountOperand excludes most timestamps, hashes and digits of big integers from gaps.
const maxAmountOperand = 1 << 55

// gapOf returns the gap of c, if it compares two amounts.
func (m *gapMeter) gapOf(c program.Comparison) (g gap, ok bool) {
	least, most := min(c.A, c.B), max(c.A, c.B)
	if least <= 10*trifle || most > maxAmountOperand || !m.amountSites[c.Site] {
		return g, false
	}
	key := uint64(c.Site)<<2 + uint64(1+cmp.Compare(c.A, c.B))
	return gap{key: key, closeness: float64(least) / float64(most)}, true
}

// gapsIn returns the narrowest gap with each key. It returns nil only if there are no comparisons.
func (m *gapMeter) gapsIn(comparisons []program.Comparison) (gaps []gap) {
	if len(comparisons) > 0 {
		gaps = []gap{}
	}
	for _, c := range comparisons {
		g, ok := m.gapOf(c)
		if !ok {
			continue
		}
		if i := slices.IndexFunc(gaps, func(old gap) bool { return old.key == g.key }); i < 0 {
			gaps = append(gaps, g)
		} else {
			gaps[i].closeness = max(gaps[i].closeness, g.closeness)
		}
	}
	return gaps
}

// gapMilestones keeps the current state for each gap that the newest move has changed, if its method has never left it
// so narrow. The narrowest gap may be a dead end, so it keeps one state each for one, two and more callers of the
// method.
type gapMilestones struct{}

func (gapMilestones) apply(w *walker, _ *turn) (bool, error) {
	h, before := w.history, w.history.older
	for before != nil && before.call.target == w.event && before.call.Action != sequence.Call {
		before = before.older
	}
	for _, g := range h.gaps {
		if before != nil && (before.gaps == nil || slices.Contains(before.gaps, g)) {
			continue
		}
		m := w.milestones.find(kindGap, value.Mix(value.Mix(uint64(h.callers(3)), g.key), uint64(h.call.target.Center)))
		if old := m.peak; w.milestones.raise(m, g.closeness) && g.closeness > old+0.02 {
			m.picks /= 2
		}
	}
	return false, nil
}
