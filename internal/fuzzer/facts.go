package fuzzer

import (
	"math/big"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// fact is one value in an earlier argument or reply.
type fact struct {
	class class
	kind  candid.Kind
	// label is the ID of the nearest record field that holds the value, or 0.
	label uint32
	// shape identifies the type of a record (see shapeOf).
	shape   uint64
	encoded []byte
	// place identifies the value's position in the calls of a method, and hash the value. Both are set only in a
	// history.
	place, hash uint64
}

func (f *fact) integer() *big.Int { return candid.Integer(f.kind, f.encoded) }

// maxFacts limits the facts that are taken from one message.
const maxFacts = 64

// messageCache holds recently decoded messages. Most arguments and replies of a search occur many times, and decoding
// the table of their types takes a tenth as long as a call.
type messageCache map[string]*decoded

// decoded is a Candid message. It has no parts if it is invalid, or longer than maxHarvestBytes.
type decoded struct {
	parts []candid.Part
	facts []fact
}

// maxCached limits the messages in a messageCache, and maxCachedBytes the length of each.
const (
	maxCached      = 2048
	maxCachedBytes = 512
)

func (c messageCache) decode(message []byte) *decoded {
	d := c[string(message)]
	if d != nil {
		return d
	}
	if d = new(decoded); len(message) <= maxHarvestBytes {
		if parts, err := candid.Parts(nil, message); err == nil {
			d.parts = parts
		}
	}
	if len(message) <= maxCachedBytes {
		if len(c) >= maxCached {
			clear(c)
		}
		c[string(message)] = d
	}
	return d
}

// facts returns the values in a message. The result is not nil, and must not be changed.
func (c messageCache) facts(message []byte) []fact {
	d := c.decode(message)
	if d.facts == nil {
		d.facts = factsOf(message, d.parts)
	}
	return d.facts
}

// factsOf returns the scalars and records in a message. The result is not nil.
func factsOf(message []byte, parts []candid.Part) []fact {
	facts := []fact{}
	labels, children := make([]uint32, len(parts)), make([]int, len(parts))
	for i, p := range parts {
		if p.Parent >= 0 {
			labels[i] = labels[p.Parent]
			if t := parts[p.Parent].Type; t.Kind == candid.Record {
				labels[i] = t.Fields[children[p.Parent]].ID
			}
			children[p.Parent]++
		}
		f := fact{class: classOf(p.Type), kind: p.Type.Kind, label: labels[i], encoded: message[p.Start:p.End]}
		if f.kind == candid.Record {
			f.shape = shapeOf(p.Type, 0)
		}
		if (f.class != classNone || f.shape != 0) && !isInTime(parts, i) && len(facts) < maxFacts {
			facts = append(facts, f)
		}
	}
	return facts
}

// mix returns a hash of the hash h and the number n.
func mix(h, n uint64) uint64 {
	h = (h ^ n + 1) * 0x9e3779b97f4a7c15
	return h ^ h>>29
}

// shapeOf returns a hash of the structure of t, so that values of two types with one shape are encoded alike. It
// returns 0 for a type that is deeply nested or recursive.
func shapeOf(t *candid.Type, depth int) uint64 {
	if t = t.Resolved(); depth > 4 {
		return 0
	}
	h := mix(0, uint64(t.Kind))
	if t.Elem != nil {
		elem := shapeOf(t.Elem, depth+1)
		if h = mix(h, elem); elem == 0 {
			return 0
		}
	}
	for _, f := range t.Fields {
		field := shapeOf(f.Type, depth+1)
		if h = mix(mix(h, uint64(f.ID)), field); field == 0 {
			return 0
		}
	}
	return h
}

// among returns a random one of the facts that match, or nil.
func (v *valuer) among(facts []fact, match func(*fact) bool) (chosen *fact) {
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

// recall returns a matching fact from the sequence's arguments and replies, or nil. It prefers recent ones.
func (v *valuer) recall(match func(*fact) bool) (chosen *fact) {
	skip := v.logUniform(1, recentMessages/2) - 1
	for l, i := v.r.values, 0; l != nil && i < 2*recentMessages && skip >= 0; l, i = l.older, i+1 {
		if l.decoded == nil {
			l.decoded = v.r.stats.messages.facts(l.message)
		}
		if f := v.among(l.decoded, match); f != nil {
			chosen, skip = f, skip-1
		}
	}
	return chosen
}

// ratios are the factors by which amounts in business logic are often related.
var ratios = [][2]int64{{1, 2}, {1, 2}, {1, 3}, {1, 4}, {1, 10}, {1, 100}, {2, 3}, {3, 4}, {9, 10}, {99, 100},
	{101, 100}, {11, 10}, {3, 2}, {2, 1}, {2, 1}, {3, 1}, {10, 1}}

// related changes n to a neighbour, a fraction or a multiple of it, or adds or subtracts an earlier integer.
func (v *valuer) related(n *big.Int) *big.Int {
	switch choice := v.IntN(10); {
	case choice < 2:
		return v.near(n, 100)
	case choice < 4:
		if f := v.recall(func(f *fact) bool { return f.class == classInteger }); f != nil {
			if other := f.integer(); other.Cmp(n) < 0 && v.withProbability(70) {
				return n.Sub(n, other)
			}
			return n.Add(n, f.integer())
		}
	}
	ratio := pick(v, ratios)
	return n.Quo(n.Mul(n, big.NewInt(ratio[0])), big.NewInt(ratio[1]))
}

// integerTags lists the low bits that a compiler adds to an integer: none, and those of Motoko's Nat and Int with
// 32-bit and 64-bit memory, and of its Nat64.
var integerTags = []struct {
	bits  uint
	value int64
}{{0, 0}, {1, 0}, {2, 2}, {4, 4}}

// roundConstants returns those of a module's constants that a programmer probably wrote as an amount or a duration:
// the multiples of 100 with few other digits, and the multiples of a minute in seconds.
func roundConstants(constants []int64) (amounts []int64, durations []time.Duration) {
	for _, c := range constants {
		for _, tag := range integerTags {
			n := c >> tag.bits
			if n < 60 || c-n<<tag.bits != tag.value {
				continue
			}
			digits := n
			for digits%10 == 0 {
				digits /= 10
			}
			if n%100 == 0 && digits < 100 {
				amounts = append(amounts, n)
			}
			switch d := time.Duration(n); {
			case d%time.Second == 0 && isRoundDuration(d):
				durations = append(durations, d)
			case n%60 == 0 && n < 1e9 && isRoundDuration(d*time.Second):
				durations = append(durations, d*time.Second)
			}
		}
	}
	slices.Sort(amounts)
	slices.Sort(durations)
	return slices.Compact(amounts), slices.Compact(durations)
}

func isRoundDuration(d time.Duration) bool {
	return d <= 2*time.Minute || d%time.Minute == 0 && d <= 2*time.Hour || d%time.Hour == 0 && d <= 4*day ||
		d%day == 0 && d <= 4*366*day
}

// period returns a duration that may matter to the application: mostly a small multiple of one in its modules.
func (v *valuer) period() time.Duration {
	d := pick(v, []time.Duration{time.Second, time.Minute, time.Hour, time.Hour, day, day})
	if len(v.durations) > 0 && v.withProbability(75) {
		d = max(pick(v, v.durations), pick(v, v.durations))
	}
	return d * pick(v, []time.Duration{1, 1, 1, 1, 1, 2, 2, 3, 4, 5, 7, 10, 14, 30})
}

// timestampUnits are the units in which applications count time since 1970.
var timestampUnits = []time.Duration{time.Nanosecond, time.Millisecond, time.Second}

// untilDeadline returns the time until a future timestamp in an earlier argument or reply, or 0 if there is none.
func (v *valuer) untilDeadline() time.Duration {
	now := time.Duration(v.r.explorer.Time())
	until := func(f *fact) time.Duration {
		if f.class != classInteger || len(f.encoded) < 4 || len(f.encoded) > 9 {
			return 0
		}
		n := time.Duration(f.integer().Int64())
		for _, unit := range timestampUnits {
			if n > now/unit && n < (now+4*366*day)/unit {
				return n*unit - now
			}
		}
		return 0
	}
	if f := v.recall(func(f *fact) bool { return until(f) > 0 }); f != nil {
		return until(f)
	}
	return 0
}

// relevantWait returns a wait that ends at, just before or just after a deadline or a period of the application.
func (v *valuer) relevantWait() step {
	wait := v.period()
	if v.withProbability(50) {
		if until := v.untilDeadline(); until > 0 {
			wait = until
		}
	}
	if v.withProbability(15) {
		wait /= pick(v, []time.Duration{2, 2, 3, 10})
	}
	wait += pick(v, []time.Duration{0, 0, 0, 1, 1, time.Second, time.Second, -1})
	return step{action: actWait, number: max(int64(wait), 1)}
}
