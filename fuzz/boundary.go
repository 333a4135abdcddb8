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
// minimum deposit, a whole balance, a deadline. Walks (see walk.go) find boundaries by the secant method: two runs with
// different values show how the operands move, and the line through them gives the boundary. That is exact for the
// linear arithmetic of most business logic.

// boundaryFinder measures boundaries for the heuristics that need them.
type boundaryFinder struct {
	w *walker
	// before and after are buffers for the comparisons of two runs.
	before, after []program.Comparison
}

// comparisonsOf makes the call d, and undoes it by restoring w.pinned. It appends the comparisons that the call
// executed to list.
func (f *boundaryFinder) comparisonsOf(list []program.Comparison, d *callDraft) (_ []program.Comparison, err error) {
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

// secants returns the distances from a value to its boundaries, in the order of the comparisons. first has the
// comparisons of a run with that value, and second those of a run with delta added to it. Each distance is rounded
// towards 0.
func secants(first, second []program.Comparison, delta *big.Int) (distances []*big.Int) {
	difference := func(c program.Comparison) *big.Int {
		if c.Wide {
			return big.NewInt(int64(c.A - c.B))
		}
		return big.NewInt(int64(int32(c.A - c.B)))
	}
	pairComparisons(first, second, func(a, b program.Comparison) {
		// With a large delta, small operands are the bytes of an encoding.
		if max(a.A, a.B, b.A, b.B) < 256 && delta.BitLen() > 8 || len(distances) >= 256 {
			return
		}
		distance, slope := difference(a), difference(b)
		if slope.Sub(distance, slope).Sign() != 0 {
			distances = append(distances, distance.Quo(distance.Mul(distance, delta), slope))
		}
	})
	return distances
}

// boundariesOf returns the distances from integer i of the call d to its boundaries (see secants). It moves the integer
// a little in the given direction. It starts and ends in the state w.pinned.
func (f *boundaryFinder) boundariesOf(d *callDraft, i, direction int) (_ []*big.Int, err error) {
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

// pickLate returns one of the last distances in list, which is not empty. They matter most, since a refused call ends
// soon after the comparison that refused it.
func (f *boundaryFinder) pickLate(list []*big.Int) *big.Int {
	w := f.w
	list = slices.CompactFunc(list, func(a, b *big.Int) bool { return a.Cmp(b) == 0 })
	return list[len(list)-min(generate.Pick(w.generator, []int{1, 1, 1, 1, 2, 3}), len(list))]
}

// waitFor waits until just after a time at which a comparison in the failed call d changes, and reports whether there
// is such a time. It starts in the state w.pinned.
func (f *boundaryFinder) waitFor(d *callDraft) (_ bool, err error) {
	w := f.w
	delta := generate.Pick(w.generator, []time.Duration{time.Minute, time.Hour, value.Day})

	// Run the call now and after a trial wait. Undoing the second call undoes the wait too.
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
	return true, w.applyEvent(sequence.Step{Action: sequence.Wait, Number: f.pickLate(waits).Int64() + int64(more)})
}

// nearestLimit returns the farthest value in the given direction (1 or -1) with which integer i of the successful call
// d still succeeds, if that is one of the nearest boundaries. Otherwise it returns nil. It starts and ends in the state
// w.pinned.
func (f *boundaryFinder) nearestLimit(d *callDraft, i, direction int) (*big.Int, error) {
	distances, err := f.boundariesOf(d, i, -direction)
	distances = slices.DeleteFunc(distances, func(n *big.Int) bool { return n.Sign() == -direction })
	slices.SortFunc(distances, (*big.Int).CmpAbs)
	distances = slices.CompactFunc(distances, func(a, b *big.Int) bool { return a.Cmp(b) == 0 })

	// A boundary is the limit only if the call fails just beyond it.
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

// boundarySolver is the heuristic that gets a failed call past a check, by moving one of its integers to a boundary or
// beyond.
type boundarySolver struct {
	// culprits learns for each error which integer of a call causes it.
	culprits sideTable[milestone, decisionPoint]
}

func (p *boundarySolver) apply(w *walker, sc *stageContext) (_ bool, err error) {
	failed := sc.last
	if w.generator.Float64() >= min(0.02+p.culprits.of(failed.outcome).total.estimate(), 0.6) {
		return false, nil
	}
	sc.last, err = p.passCheck(w, failed)
	return sc.last.call != failed.call, err
}

// passCheck tries up to three values for one integer of the failed call t, until the outcome changes. It returns the
// result of the last call that it has tried, or t if there is nothing to try.
func (p *boundarySolver) passCheck(w *walker, t tryResult) (tryResult, error) {
	g, culprit := w.generator, p.culprits.of(t.outcome)
	priors := make([]float64, len(t.call.decisions))
	for i, c := range t.call.decisions {
		if c.isInteger() {
			priors[i] = 1
		}
	}
	if !slices.Contains(priors, 1) {
		return t, nil
	}

	i, next := culprit.choose(g.valueGenerator, priors), t
	distances, err := w.boundaries.boundariesOf(t.call, i, 1)
	if err == nil && len(distances) > 0 {
		// The candidates are the boundary, the value just past it, and a value well past it.
		distance, n := w.boundaries.pickLate(distances), t.call.integer(i)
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

	// Success counts, and so does an error that needs more fuel, which comes from a later check.
	culprit.record(g.valueGenerator, i, nil,
		(!next.failed && !next.call.hasTinyAmount()) || (next.outcome.fuel > t.outcome.fuel && next.failed))
	return next, nil
}
