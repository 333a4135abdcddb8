package fuzzer

import (
	"math/big"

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
