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

// These heuristics give a walk (see walk.go) feedback beyond edge coverage: the path of a call, the pair of the last
// two methods, and the branch distances of amounts. Each new path, pair or shortest distance is a milestone: a saved
// state from which later walks resume.

// pathMilestones counts the path that a successful call took through the code.
type pathMilestones struct{}

func (pathMilestones) apply(w *walker, sc *stageContext) (bool, error) {
	key := value.Mix(value.Mix(0, uint64(sc.last.call.target.Center)), uint64(sc.last.path))
	w.milestones.recordHit(w.milestones.find(kindPath, key))
	return false, nil
}

// pairMilestones counts the pair of the two newest moves in the history.
type pairMilestones struct{}

func (pairMilestones) apply(w *walker, _ *stageContext) (bool, error) {
	h := w.history
	if h.older == nil {
		return false, nil
	}

	// The key says whether one user made both calls. If both methods need earlier moves, it has the first call's path.
	key := value.Mix(value.Mix(0, uint64(h.call.target.Center)), uint64(h.older.call.target.Center))
	if w.methods[h.call.target.Center].depth > 1 && w.methods[h.older.call.target.Center].depth > 1 {
		key = value.Mix(key, uint64(h.older.path))
	}
	if bytes.Equal(h.call.Caller, h.older.call.Caller) {
		key++
	}
	w.milestones.recordHit(w.milestones.find(kindPair, key))
	return false, nil
}

// branchDistance says how near a comparison of two amounts, in a property or a check, is to changing its result.
type branchDistance struct {
	// key identifies the comparison instruction, and which amount is greater.
	key uint64
	// closeness is the smaller amount divided by the greater, so 1 means that they are equal.
	closeness float64
}

// distanceMeter measures how nearly a failed call passed its last comparison of amounts, and the branch distances in
// the properties after a successful call.
type distanceMeter struct {
	// amountSites holds the comparison instructions that have been seen to compare amounts.
	amountSites map[uint32]bool
}

func (m *distanceMeter) apply(w *walker, sc *stageContext) (bool, error) {
	// The call's own comparisons come before w.invariantsFrom, and those of the invariants after it.
	comparisons := w.coverage.comparisons
	if !sc.last.failed {
		m.findAmountSites(w, comparisons, sc.last)
		sc.last.distances = m.distancesIn(comparisons[w.invariantsFrom:])
		return false, nil
	}

	for _, c := range slices.Backward(comparisons[:w.invariantsFrom]) {
		if d, ok := m.distanceOf(c); ok && !nearlyEqual(c) {
			sc.last.closeness = d.closeness
			break
		}
	}
	return false, nil
}

// findAmountSites marks the comparison instructions at which an operand is a large integer of the call t or of a recent
// move. It samples a quarter of the calls.
func (m *distanceMeter) findAmountSites(w *walker, comparisons []program.Comparison, t tryResult) {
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
		if !nearlyEqual(c) && min(c.A, c.B) > 100*tinyAmount && (isAmount(c.A) || isAmount(c.B)) {
			m.amountSites[c.Site] = true
		}
	}
}

// nearlyEqual reports whether the operands of c differ by at most a thousandth. They are then mostly one amount in two
// forms, as in a check for overflow.
func nearlyEqual(c program.Comparison) bool { return max(c.A, c.B)-min(c.A, c.B) <= c.A>>10 }

// maxAmountOperand excludes most timestamps, hashes and digits of big integers from branch distances.
const maxAmountOperand = 1 << 55

// distanceOf returns the branch distance of c, if c compares two amounts.
func (m *distanceMeter) distanceOf(c program.Comparison) (d branchDistance, ok bool) {
	least, most := min(c.A, c.B), max(c.A, c.B)
	if least <= 10*tinyAmount || most > maxAmountOperand || !m.amountSites[c.Site] {
		return d, false
	}
	key := uint64(c.Site)<<2 + uint64(1+cmp.Compare(c.A, c.B))
	return branchDistance{key: key, closeness: float64(least) / float64(most)}, true
}

// distancesIn returns the shortest branch distance with each key. It returns nil only if there are no comparisons.
func (m *distanceMeter) distancesIn(comparisons []program.Comparison) (distances []branchDistance) {
	if len(comparisons) > 0 {
		distances = []branchDistance{}
	}
	for _, c := range comparisons {
		d, ok := m.distanceOf(c)
		if !ok {
			continue
		}
		if i := slices.IndexFunc(distances, func(old branchDistance) bool { return old.key == d.key }); i < 0 {
			distances = append(distances, d)
		} else {
			distances[i].closeness = max(distances[i].closeness, d.closeness)
		}
	}
	return distances
}

// distanceMilestones saves the current state for each branch distance that the newest move has changed, if its method
// has never left that distance so short. The closest state may be a dead end, so there is one milestone each for one,
// two and more callers of the method.
type distanceMilestones struct{}

func (distanceMilestones) apply(w *walker, _ *stageContext) (bool, error) {
	// Compare with the previous call, and skip waits and upgrades.
	h, before := w.history, w.history.older
	for before != nil && before.call.target == w.eventMethod && before.call.Action != sequence.Call {
		before = before.older
	}
	for _, d := range h.distances {
		if before != nil && (before.distances == nil || slices.Contains(before.distances, d)) {
			continue
		}

		// A clear gain halves the milestone's picks, so that more walks start there.
		m := w.milestones.find(kindDistance,
			value.Mix(value.Mix(uint64(h.callers(3)), d.key), uint64(h.call.target.Center)))
		if old := m.bestCloseness; w.milestones.saveIfCloser(m, d.closeness) && d.closeness > old+0.02 {
			m.picks /= 2
		}
	}
	return false, nil
}
