package fuzz

import (
	"math/big"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// A boundary is a value of an integer, or of the time, at which a comparison in the application changes its result: a
// minimum deposit, a whole balance, a deadline. Two runs with different values show how the operands move, and the
// secant through them gives the boundary. That is exact for the linear arithmetic of most business logic.

// boundaryFinder measures boundaries for the heuristics that need them.
type boundaryFinder struct {
	w *walker
	// before and after are buffers for the comparisons of two runs.
	before, after []program.Comparison
}

// comparisonsOf makes the call d and undoes it. It appends the comparisons that the call executed to list.
func (f *boundaryFinder) comparisonsOf(list []program.Comparison, d *draft) (_ []program.Comparison, err error) {
	w := f.w
	c := w.coverage
	c.tracing, c.comparisons = true, c.comparisons[:0]
	defer w.setChecks(checkNovel)()
	_, err = w.send(d)
	if c.tracing, list = false, append(list, c.comparisons...); err == nil {
		err = w.undo()
	}
	return list, err
}

// secants returns the distances from a value to its boundaries, in the order of the comparisons. first and second
// are the comparisons with that value, and with delta more. Each distance is rounded towards 0.
func secants(first, second []program.Comparison, delta *big.Int) (distances []*big.Int) {
	gap := func(c program.Comparison) *big.Int {
		if c.Wide {
			return big.NewInt(int64(c.A - c.B))
		}
		return big.NewInt(int64(int32(c.A - c.B)))
	}
	pairUp(first, second, func(a, b program.Comparison) {
		// With a large delta, small operands are the bytes of an encoding.
		if max(a.A, a.B, b.A, b.B) < 256 && delta.BitLen() > 8 || len(distances) >= 256 {
			return
		}
		distance, slope := gap(a), gap(b)
		if slope.Sub(distance, slope).Sign() != 0 {
			distances = append(distances, distance.Quo(distance.Mul(distance, delta), slope))
		}
	})
	return distances
}

// boundariesOf returns the distances from integer i of the call d to its boundaries (see secants). It moves the integer
// a little in the given direction. It starts and ends in the state w.pinned.
func (f *boundaryFinder) boundariesOf(d *draft, i, direction int) (_ []*big.Int, err error) {
	n := d.integer(i)
	delta := new(big.Int).Rsh(n, 5)
	if delta.Sign() <= 0 {
		delta.SetInt64(1)
	}
	if direction < 0 && n.Sign() > 0 {
		delta.Neg(delta)
	}
	if f.before, err = f.comparisonsOf(f.before[:0], d); err == nil {
		f.after, err = f.comparisonsOf(f.after[:0], d.withInteger(i, n.Add(n, delta)))
	}
	// The greatest distances come from checks for overflow.
	return slices.DeleteFunc(secants(f.before, f.after, delta), func(n *big.Int) bool { return n.BitLen() > 58 }), err
}

// lastOf returns one of the last elements of list, which is not empty. A refused call ends soon after the comparison
// that refused it.
func (f *boundaryFinder) lastOf(list []*big.Int) *big.Int {
	w := f.w
	list = slices.CompactFunc(list, func(a, b *big.Int) bool { return a.Cmp(b) == 0 })
	return list[len(list)-min(generate.Pick(w.generator, []int{1, 1, 1, 1, 2, 3}), len(list))]
}

// waitFor waits until a boundary of the time in the failed call d, and reports whether there is one. It starts in the
// state w.pinned.
func (f *boundaryFinder) waitFor(d *draft) (_ bool, err error) {
	w := f.w
	delta := generate.Pick(w.generator, []time.Duration{time.Minute, time.Hour, value.Day})
	if f.before, err = f.comparisonsOf(f.before[:0], d); err == nil {
		restore := w.setChecks(checkNothing)
		err = w.step(sequence.Step{Action: sequence.Wait, Number: int64(delta)})
		restore()
	}
	if err == nil {
		f.after, err = f.comparisonsOf(f.after[:0], d)
	}
	waits := slices.DeleteFunc(secants(f.before, f.after, big.NewInt(int64(delta))), func(n *big.Int) bool {
		return n.Sign() < 0 || n.Cmp(big.NewInt(int64(4*366*value.Day))) > 0
	})
	if err != nil || len(waits) == 0 {
		return false, err
	}
	more := generate.Pick(w.generator, []time.Duration{1, time.Second, time.Second, time.Minute})
	return true, w.happen(sequence.Step{Action: sequence.Wait, Number: f.lastOf(waits).Int64() + int64(more)})
}

// nearestLimit returns the farthest value in the given direction with which integer i of the successful call d still
// succeeds, if that is one of the nearest boundaries. Otherwise it returns nil. It starts and ends in the state
// w.pinned.
func (f *boundaryFinder) nearestLimit(d *draft, i, direction int) (*big.Int, error) {
	distances, err := f.boundariesOf(d, i, -direction)
	distances = slices.DeleteFunc(distances, func(n *big.Int) bool { return n.Sign() == -direction })
	slices.SortFunc(distances, (*big.Int).CmpAbs)
	distances = slices.CompactFunc(distances, func(a, b *big.Int) bool { return a.Cmp(b) == 0 })
	passes := passesWith(f.w, d, i)
	for _, n := range distances[:min(len(distances), 4)] {
		ok, one := true, big.NewInt(int64(direction))
		if n.Add(n, d.integer(i)); err == nil {
			ok, err = passes(new(big.Int).Add(n, one))
		}
		if err != nil {
			return nil, err
		}
		if ok {
			continue
		}
		// The comparison may be strict, and rounding may have moved the boundary.
		for _, back := range []*big.Int{{}, one, new(big.Int).Mul(one, new(big.Int).Rsh(n, 6))} {
			if ok, err := passes(n.Sub(n, back)); err != nil || ok {
				return n, err
			}
		}
		break
	}
	return nil, err
}

// checkPasser moves an integer of a failed call to a boundary or past it.
type checkPasser struct {
	// blame learns for each error which integer of a call causes it.
	blame sideTable[milestone, slot]
}

func (p *checkPasser) apply(w *walker, tn *turn) (_ bool, err error) {
	failed := tn.last
	if w.generator.Float64() >= min(0.02+p.blame.of(failed.outcome).total.estimate(), 0.6) {
		return false, nil
	}
	tn.last, err = p.passCheck(w, failed)
	return tn.last.call != failed.call, err
}

// passCheck returns the result of the last call that it has tried in place of t, or t if there is nothing to try.
func (p *checkPasser) passCheck(w *walker, t tried) (tried, error) {
	g, blame := w.generator, p.blame.of(t.outcome)
	priors := make([]float64, len(t.call.decisions))
	for i, c := range t.call.decisions {
		if c.isInteger() {
			priors[i] = 1
		}
	}
	if !slices.Contains(priors, 1) {
		return t, nil
	}

	i, next := blame.choose(g.valuer, priors), t
	distances, err := w.boundaries.boundariesOf(t.call, i, 1)
	if err == nil && len(distances) > 0 {
		distance, n := w.boundaries.lastOf(distances), t.call.integer(i)
		n.Add(n, distance)
		past := new(big.Int).Add(n, big.NewInt(int64(distance.Sign()|1)))
		candidates := []*big.Int{n, past, new(big.Int).Lsh(past, uint(g.LogUniform(1, 8)))}
		if distance.Sign() < 0 {
			candidates[2].Rsh(past, uint(g.LogUniform(1, 3)))
		}
		if g.WithProbability(40) { // well inside the range first
			candidates[0], candidates[1], candidates[2] = candidates[2], n, past
		}
		for _, n := range candidates {
			if err == nil && next.outcome == t.outcome && n.Sign() >= 0 {
				next, err = w.try(t.call.withInteger(i, n))
			}
		}
	}
	if err != nil {
		return t, err
	}

	blame.record(g.valuer, i, nil, !next.failed && !next.call.isTrifling() || next.outcome.fuel > t.outcome.fuel &&
		next.failed)
	return next, nil
}
