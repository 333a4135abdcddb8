package fuzz

import (
	"math/big"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// limitPusher is the heuristic of a walk (see walk.go) that pushes an integer of a successful call to the limit at
// which the application just accepts it. For example, it turns a withdrawal of 5 into one of the whole balance.
type limitPusher struct{}

func (limitPusher) apply(w *walker, sc *stageContext) (_ bool, err error) {
	// Setup calls (see precondition.go) and calls with a rare outcome are pushed more often than the profile says.
	g, isSetup := w.generator, sc.request.blocked != nil
	switch {
	case w.profile.limitPercent == 100:
		sc.last, err = pushToLimit(w, sc.last, true)
	case g.WithProbability(w.profile.limitPercent),
		(isSetup || sc.last.outcome.hits < 4*rareHits) && g.WithProbability(45):
		sc.last, err = pushToLimit(w, sc.last, false)
	}
	return sc.last.failed, err
}

// pushToLimit moves one integer of the successful call t to the greatest or least value with which the call still
// succeeds, such as a whole balance or the most that may be borrowed, and makes that call in place of t. If greedy is
// set, it raises an amount. It returns the last call that it has made.
func pushToLimit(w *walker, t tryResult, greedy bool) (tryResult, error) {
	// Amounts are preferred. Any other integer that a link has supplied is mostly an ID, which has no limit.
	g, call, weights := w.generator, t.call, make([]int, len(t.call.decisions))
	for i, c := range call.decisions {
		if c.isAmount() {
			weights[i] = 8
		} else if c.isInteger() && !greedy && c.option != optionLinked {
			weights[i] = 1
		}
	}
	if slices.Max(append(weights, 0)) == 0 {
		return t, nil
	}

	i, direction := g.Weighted(weights), -1
	n := call.integer(i)
	if n.Sign() < 0 {
		return t, nil
	}

	// Without greedy, 65% of the limits are upper ones. Merging the two draws would change what a seed finds.
	if greedy || g.WithProbability(50) || g.WithProbability(30) {
		direction = 1
	}

	// The comparisons usually show the limit in a few runs. Bisection takes many, so it is only tried sometimes.
	if err := w.undo(); err != nil {
		return t, err
	}
	limit, err := w.boundaries.nearestLimit(call, i, direction)
	bounded := limit != nil
	if err == nil && !bounded {
		if limit = n; g.WithProbability(30) {
			far := farthest(n, call.decisions[i].at.kind, direction > 0)
			limit, bounded, err = findLimit(n, far, generate.Pick(g, []int{7, 7, 64}), passesWith(w, call, i))
		}
	}
	if err == nil {
		t, err = w.try(call.withInteger(i, limit))
	}

	if err != nil || t.failed || greedy || !bounded || !call.decisions[i].isAmount() && limit.Cmp(n) == 0 {
		return t, err
	}
	return ratchet(w, t, integerLimit{call: call, decision: i, n: limit, direction: direction})
}

// passesWith returns a function that reports whether the call d succeeds with another value for integer i. The function
// starts and ends in the state w.pinned.
func passesWith(w *walker, d *callDraft, i int) func(*big.Int) (bool, error) {
	return func(n *big.Int) (bool, error) {
		if n.Sign() < 0 {
			return false, nil
		}
		failed, err := w.send(d.withInteger(i, n))
		if err == nil {
			err = w.undo()
		}
		return !failed, err
	}
}

// integerLimit says that the integer call.decisions[decision] has its limit at n. direction is 1 for an upper limit,
// and -1 for a lower one.
type integerLimit struct {
	call      *callDraft
	decision  int
	n         *big.Int
	direction int
}

// ratchet follows the successful call t, whose integer was at a limit, with calls that each go a little further in
// its direction. They succeed if a call moves its own limit, as a bounded change of a price does. ratchet returns the
// last successful call.
func ratchet(w *walker, t tryResult, limit integerLimit) (tryResult, error) {
	n, percent := limit.n, int64(32*limit.direction)
	for left := generate.Pick(w.generator, []int{0, 3, 12, 40}); left > 0 && percent != 0; {
		further := new(big.Int).Mul(n, big.NewInt(100+percent))
		if further.Quo(further, big.NewInt(100)).Cmp(n) == 0 {
			break
		}

		// t joins the history only for good if the next call succeeds. Otherwise the next step is half as large.
		before, moves := w.pinned, w.history
		w.pinned = new(w.Save())
		release := w.hold(before)
		w.addToHistory(t)
		next, err := w.try(limit.call.withInteger(limit.decision, further))
		release()
		if err != nil {
			return t, err
		}
		if next.failed {
			w.pinned, w.history, percent = before, moves, percent/2
		} else {
			t, n, left = next, further, left-1
		}
	}
	return t, nil
}

// farthest returns the end of the range, above or below n, in which a limit is searched. k is the integer's type.
func farthest(n *big.Int, k candid.Kind, up bool) *big.Int {
	far := new(big.Int)
	if !up {
		return far.Rsh(n, 20).Add(far, big.NewInt(1))
	}
	far.Lsh(far.Add(n, big.NewInt(1)), 36)
	if bits := k.Bits(); bits > 0 && far.BitLen() >= bits {
		far.Sub(value.Power(uint(bits-1)), big.NewInt(1))
	}
	return far
}

// findLimit returns the number between good and far that is nearest to far and passes, as far as the given number of
// bisections tells. good is assumed to pass, and neither number is negative. If far passes too, bounded is false, and
// the result is about a thousand times nearer to far than good.
func findLimit(good, far *big.Int, bisections int, passes func(*big.Int) (bool, error)) (_ *big.Int, bounded bool,
	err error) {
	direction := far.Cmp(good)
	if direction == 0 {
		return good, false, nil
	}

	scaled := func(bits uint) *big.Int {
		n := new(big.Int).Rsh(good, bits)
		if direction > 0 {
			n.Lsh(good, bits)
		}
		if n.Cmp(far) == direction {
			return far
		}
		return n
	}

	// Look for a value that fails: the neighbour of good, its double or half, and far.
	beyond := scaled(10)
	for _, n := range []*big.Int{new(big.Int).Add(good, big.NewInt(int64(direction))), scaled(1), far} {
		if n.Cmp(good) != direction {
			continue
		}
		ok, err := passes(n)
		if err != nil {
			return good, false, err
		}
		if !ok {
			return bisectLimit(good, n, bisections, passes)
		}
		good = n
	}
	return beyond, false, nil
}

// bisectLimit narrows the range between good, which passes, and bad, which does not, and returns the last value that
// passes. It bisects the bit length until the two are close, and then makes at most n ordinary bisections.
func bisectLimit(good, bad *big.Int, n int, passes func(*big.Int) (bool, error)) (_ *big.Int, bounded bool, err error) {
	for n > 0 {
		middle := new(big.Int).Add(good, bad)
		middle.Rsh(middle, 1)
		if a, b := good.BitLen(), bad.BitLen(); max(a-b, b-a) > 2 {
			middle = value.Power(uint(a+b) / 2)
		} else {
			n--
		}
		if middle.Cmp(good) == 0 || middle.Cmp(bad) == 0 {
			break
		}
		ok, err := passes(middle)
		if err != nil {
			return good, false, err
		}
		if ok {
			good = middle
		} else {
			bad = middle
		}
	}
	return good, true, nil
}
