package value

import (
	"hash/fnv"
	"math/big"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// Fact is one value in an earlier argument or reply.
type Fact struct {
	Class Class
	Kind  candid.Kind
	// Label is the ID of the nearest record field that holds the value, or 0.
	Label uint32
	// Shape identifies the type of a record (see ShapeOf).
	Shape   uint64
	Encoded []byte
	// Place identifies the value's position in the calls of a method, and hash the value. Both are set only in a
	// history.
	Place, Hash uint64
}

func (f *Fact) Integer() *big.Int { return candid.Integer(f.Kind, f.Encoded) }

// maxFacts limits the facts that are taken from one message.
const maxFacts = 64

// Cache holds recently decoded messages. Most arguments and replies of a search occur many times, and decoding
// the table of their types takes a tenth as long as a call.
type Cache map[string]*Message

// Message is a Candid message. It has no parts if it is invalid, or longer than MaxMessageBytes.
type Message struct {
	Parts []candid.Part
	facts []Fact
}

// maxCached limits the messages in a Cache, and maxCachedBytes the length of each.
const (
	maxCached      = 2048
	maxCachedBytes = 512
)

func (c Cache) Decode(message []byte) *Message {
	d := c[string(message)]
	if d != nil {
		return d
	}
	if d = new(Message); len(message) <= MaxMessageBytes {
		if parts, err := candid.Parts(nil, message); err == nil {
			d.Parts = parts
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

// Facts returns the values in a message. The result is not nil, and must not be changed.
func (c Cache) Facts(message []byte) []Fact {
	d := c.Decode(message)
	if d.facts == nil {
		d.facts = factsOf(message, d.Parts)
	}
	return d.facts
}

// factsOf returns the scalars and records in a message. The result is not nil.
func factsOf(message []byte, parts []candid.Part) []Fact {
	facts := []Fact{}
	labels, children := make([]uint32, len(parts)), make([]int, len(parts))
	for i, p := range parts {
		if p.Parent >= 0 {
			labels[i] = labels[p.Parent]
			if t := parts[p.Parent].Type; t.Kind == candid.Record {
				labels[i] = t.Fields[children[p.Parent]].ID
			}
			children[p.Parent]++
		}
		f := Fact{Class: ClassOf(p.Type), Kind: p.Type.Kind, Label: labels[i], Encoded: message[p.Start:p.End]}
		if f.Kind == candid.Record {
			f.Shape = ShapeOf(p.Type, 0)
		}
		if (f.Class != None || f.Shape != 0) && !IsInTime(parts, i) && len(facts) < maxFacts {
			facts = append(facts, f)
		}
	}
	return facts
}

// Hash identifies a value. Equal integers of different types have the same hash.
func Hash(c Class, k candid.Kind, encoded []byte) uint64 {
	if c == Integer {
		n := candid.Integer(k, encoded)
		if n.IsInt64() {
			return Mix(0, uint64(n.Int64()))
		}
		encoded = n.Bytes()
	}
	h := fnv.New64a()
	h.Write(encoded)
	return h.Sum64()
}

// Mix returns a hash of the hash h and the number n.
func Mix(h, n uint64) uint64 {
	h = (h ^ n + 1) * 0x9e3779b97f4a7c15
	return h ^ h>>29
}

// ShapeOf returns a hash of the structure of t, so that values of two types with one shape are encoded alike. It
// returns 0 for a type that is deeply nested or recursive.
func ShapeOf(t *candid.Type, depth int) uint64 {
	if t = t.Resolved(); depth > 4 {
		return 0
	}
	h := Mix(0, uint64(t.Kind))
	if t.Elem != nil {
		elem := ShapeOf(t.Elem, depth+1)
		if h = Mix(h, elem); elem == 0 {
			return 0
		}
	}
	for _, f := range t.Fields {
		field := ShapeOf(f.Type, depth+1)
		if h = Mix(Mix(h, uint64(f.ID)), field); field == 0 {
			return 0
		}
	}
	return h
}
