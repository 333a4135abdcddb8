package fuzz

import (
	"math/big"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// This file derives amounts and waits from the facts of the current sequence. A fact is one value in an earlier
// argument or reply, such as a balance or a deadline. Values near such a fact often lie at a boundary of the
// application's logic.

// pickFact returns a random fact that matches, or nil.
func (v *valueGenerator) pickFact(facts []value.Fact, match func(*value.Fact) bool) (chosen *value.Fact) {
	n := 0
	for i := range facts {
		if match(&facts[i]) {
			if n++; v.IntN(n) == 0 {
				chosen = &facts[i]
			}
		}
	}
	return chosen
}

// recentFact returns a matching fact from the sequence's arguments and replies, or nil. It prefers recent messages.
func (v *valueGenerator) recentFact(match func(*value.Fact) bool) (chosen *value.Fact) {
	skip := v.LogUniform(1, value.RecentMessages/2) - 1
	for l, i := v.r.Values, 0; l != nil && i < 2*value.RecentMessages && skip >= 0; l, i = l.Older, i+1 {
		if f := v.pickFact(l.Facts(v.r.Stats.Messages), match); f != nil {
			chosen, skip = f, skip-1
		}
	}
	return chosen
}

// ratios are the factors by which amounts in business logic are often related.
var ratios = [][2]int64{{1, 2}, {1, 2}, {1, 3}, {1, 4}, {1, 10}, {1, 100}, {2, 3}, {3, 4}, {9, 10}, {99, 100},
	{101, 100}, {11, 10}, {3, 2}, {2, 1}, {2, 1}, {3, 1}, {10, 1}}

// related changes n to a neighbour, a fraction or a multiple of it, or adds or subtracts an earlier integer.
func (v *valueGenerator) related(n *big.Int) *big.Int {
	switch choice := v.IntN(10); {
	case choice < 2:
		return v.Near(n, 100)
	case choice < 4:
		if f := v.recentFact(func(f *value.Fact) bool { return f.Class == value.Integer }); f != nil {
			if other := f.Integer(); other.Cmp(n) < 0 && v.WithProbability(70) {
				return n.Sub(n, other)
			}
			return n.Add(n, f.Integer())
		}
	}
	ratio := generate.Pick(v, ratios)
	return n.Quo(n.Mul(n, big.NewInt(ratio[0])), big.NewInt(ratio[1]))
}

// period returns a duration that may matter to the application: mostly a small multiple of a constant in its modules.
func (v *valueGenerator) period() time.Duration {
	d := generate.Pick(v, []time.Duration{time.Second, time.Minute, time.Hour, time.Hour, value.Day, value.Day})
	if len(v.durations) > 0 && v.WithProbability(75) {
		d = max(generate.Pick(v, v.durations), generate.Pick(v, v.durations))
	}
	return d * generate.Pick(v, []time.Duration{1, 1, 1, 1, 1, 2, 2, 3, 4, 5, 7, 10, 14, 30})
}

// timestampUnits are the units in which applications count time since 1970.
var timestampUnits = []time.Duration{time.Nanosecond, time.Millisecond, time.Second}

// untilDeadline returns the time until a future timestamp in an earlier argument or reply, or 0 if there is none.
func (v *valueGenerator) untilDeadline() time.Duration {
	now := time.Duration(v.r.Explorer.Time())
	until := func(f *value.Fact) time.Duration {
		if f.Class == value.Time {
			if wait := value.DecodeTime(f.Encoded).Sub(time.Unix(0, int64(now))); wait < 4*366*value.Day {
				return max(wait, 0)
			}
		}

		// An integer counts as a timestamp if it lies within the next four years in one of the units.
		if f.Class != value.Integer || len(f.Encoded) < 4 || len(f.Encoded) > 9 {
			return 0
		}
		n := time.Duration(f.Integer().Int64())
		for _, unit := range timestampUnits {
			if n > now/unit && n < (now+4*366*value.Day)/unit {
				return n*unit - now
			}
		}
		return 0
	}

	if f := v.recentFact(func(f *value.Fact) bool { return until(f) > 0 }); f != nil {
		return until(f)
	}
	return 0
}

// relevantWait returns a wait that ends at, just before or just after a deadline or a period of the application.
func (v *valueGenerator) relevantWait() sequence.Step {
	wait := v.period()
	if v.WithProbability(50) {
		if until := v.untilDeadline(); until > 0 {
			wait = until
		}
	}
	if v.WithProbability(15) {
		wait /= generate.Pick(v, []time.Duration{2, 2, 3, 10})
	}
	wait += generate.Pick(v, []time.Duration{0, 0, 0, 1, 1, time.Second, time.Second, -1})
	return sequence.Step{Action: sequence.Wait, Number: max(int64(wait), 1)}
}

// canisterPrincipal returns the principal of a random canister.
func (v *valueGenerator) canisterPrincipal() []byte {
	if len(v.r.Canisters) == 0 {
		return sequence.Outsider
	}
	return canister.Principal(uint64(generate.Pick(v, v.r.Canisters).ID))
}
