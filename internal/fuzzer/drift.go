package fuzzer

import (
	"math"
	"math/big"
)

// Walks copy the calls that succeeded and push them to their limits, so a few values soon fill every history. Those may
// be a dead end, such as a price that no deposit covers, or a file that takes the whole quota.

// drifter changes the integers of half of the successful calls that are not remedies.
type drifter struct {
	// changes counts for each slot the calls in which its integer was changed, and those that succeeded.
	changes sideTable[slot, rate]
}

func (h *drifter) apply(w *walker, tn *turn) (_ bool, err error) {
	if tn.request.goal == nil && w.generator.WithProbability(50) {
		tn.last, err = h.drift(w, tn.last)
	}
	return tn.last.failed, err
}

// drift tries the successful call t with other integers, and ends with the last of these calls that succeeded. It
// seldom changes integers that must stay as they are, such as IDs.
func (h *drifter) drift(w *walker, t tried) (_ tried, err error) {
	g, call := w.generator, t.call
	for i, c := range call.decisions {
		if !c.isInteger() || g.Float64() > 0.02+1.5*h.changes.of(c.slot).estimate() {
			continue
		}
		d := call.withInteger(i, g.rescaled(call.integer(i)))
		if d.SameCall(&call.Step) || d.isTrifling() {
			continue
		}
		if err = w.undo(); err == nil {
			t, err = w.try(d)
		}
		if err != nil {
			return t, err
		}
		if h.changes.of(c.slot).add(!t.failed); !t.failed {
			call = d
		}
	}
	if t.failed {
		return w.try(call)
	}
	return t, nil
}

// rescaled returns a round number with the sign of n. It is mostly near n, and else up to half as long.
func (v *valuer) rescaled(n *big.Int) *big.Int {
	bits := 3*v.Float64() - 1.5
	if v.WithProbability(40) {
		bits = -v.Float64() * float64(min(n.BitLen(), 64)) / 2
	}
	scaled := new(big.Int).Mul(n, big.NewInt(int64(math.Exp2(32+bits))))
	digits := []byte(scaled.Rsh(scaled, 32).String())
	for i := 2; i < len(digits); i++ {
		digits[i] = '0'
	}
	scaled.SetString(string(digits), 10)
	return scaled
}
