package fuzzer

import (
	"bytes"
	"cmp"
	"math/bits"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/value"
)

// notePeaks keeps the current state for each integer in a reply to d that is greater than ever.
func (w *walker) notePeaks(d *draft, reply []value.Fact) {
	for i := range reply {
		f := &reply[i]
		if f.Class != value.Integer {
			continue
		}
		// The least integers are IDs and counts, and the greatest are timestamps and hashes.
		if n := f.Integer(); n.Sign() > 0 && n.BitLen() > 8 && n.BitLen() < 58 {
			peak := w.milestones.find(kindPeak, value.Mix(value.Mix(0, uint64(d.target.Center)), uint64(f.Label)))
			if w.raise(peak, float64(n.Int64())) && d.target.Query {
				peak.call = d
			}
		}
	}
}

// gap is a comparison of two amounts in a property or a check.
type gap struct {
	// key identifies the place in the code, and which amount is greater.
	key uint64
	// closeness is the smaller amount divided by the greater.
	closeness float64
}

// findAmountSites marks the places at which an operand is a large integer of the call t or of a recent move.
func (w *walker) findAmountSites(comparisons []program.Comparison, t tried) {
	if !w.generator.WithProbability(25) {
		return
	}
	facts := slices.Concat(w.Stats.Messages.Facts(t.call.Arg), w.Stats.Messages.Facts(t.reply))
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
			w.amountSites[c.Site] = true
		}
	}
}

// nearlyEqual reports whether the operands of c differ by at most a thousandth. They are then mostly one amount in two
// forms, as in a check for overflow.
func nearlyEqual(c program.Comparison) bool { return max(c.A, c.B)-min(c.A, c.B) <= c.A>>10 }

// maxAmountOperand excludes most timestamps, hashes and digits of big integers from gaps.
const maxAmountOperand = 1 << 55

// gapOf returns the gap of c, if it compares two amounts.
func (w *walker) gapOf(c program.Comparison) (g gap, ok bool) {
	least, most := min(c.A, c.B), max(c.A, c.B)
	if least <= 10*trifle || most > maxAmountOperand || !w.amountSites[c.Site] {
		return g, false
	}
	key := uint64(c.Site)<<2 + uint64(1+cmp.Compare(c.A, c.B))
	return gap{key: key, closeness: float64(least) / float64(most)}, true
}

// gapsIn returns the narrowest gap with each key. It returns nil only if there are no comparisons.
func (w *walker) gapsIn(comparisons []program.Comparison) (gaps []gap) {
	if len(comparisons) > 0 {
		gaps = []gap{}
	}
	for _, c := range comparisons {
		g, ok := w.gapOf(c)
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

// noteGaps keeps the current state for each gap that the newest move has changed, if its method has never left it so
// narrow. The narrowest gap may be a dead end, so it keeps one state each for one, two and more callers of the method.
func (w *walker) noteGaps() {
	h, before := w.history, w.history.older
	for before != nil && before.call.target == w.event && before.call.Action != sequence.Call {
		before = before.older
	}
	for _, g := range h.gaps {
		if before != nil && (before.gaps == nil || slices.Contains(before.gaps, g)) {
			continue
		}
		m := w.milestones.find(kindGap, value.Mix(value.Mix(uint64(h.callers(3)), g.key), uint64(h.call.target.Center)))
		if old := m.peak; w.raise(m, g.closeness) && g.closeness > old+0.02 {
			m.picks /= 2
		}
	}
}

// notePair counts the success of the newest call in the history after the one before it.
func (w *walker) notePair() {
	if h := w.history; h.older != nil {
		key := value.Mix(value.Mix(0, uint64(h.call.target.Center)), uint64(h.older.call.target.Center))
		if w.methods[h.call.target.Center].depth > 1 && w.methods[h.older.call.target.Center].depth > 1 {
			key = value.Mix(key, uint64(h.older.path))
		}
		if bytes.Equal(h.call.Caller, h.older.call.Caller) {
			key++
		}
		w.reach(w.milestones.find(kindPair, key))
	}
}
