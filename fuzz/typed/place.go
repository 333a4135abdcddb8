package typed

import (
	"bytes"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// place is a position in the arguments or the reply of a method, such as the field order.items[].id. The elements of a
// list share one place. A place in an argument learns where its values should come from: a generated literal, or a
// fact, which is a value that an earlier successful call had at some place.
type place struct {
	// number is the index in Generator.places.
	number int
	method *method
	t      *candid.Type // nil for a root, which is the list of all arguments or results
	class  value.Class
	hint   *hints.Hint
	// name has the words of the nearest field or parameter, for example "id".
	name []string
	// owner has the words that say what that field belongs to, for example "order".
	owner []string
	// inner has the places within this one, by field ID. An element has the ID 0, and a parameter its position.
	inner map[uint32]*place

	// choices are the ways to make a literal here.
	choices []choice
	// links has the results of the calls whose value here equalled a fact of another place, by that place's number.
	links []rate
	// relations has the results of each way to relate a fact to the argument's other objects.
	relations [relations]rate
	// total has the results of all calls with a value here.
	total rate
	// emptyChoice is the index in choices of the empty string, at the place of a text.
	emptyChoice int
	// nameGroup has the places with the same name and type. It is nil in a reply, and for a name such as "id".
	nameGroup *nameGroup
	// liveness says whether the IDs that occur at this place are still usable afterwards.
	liveness liveness
	// successfulValues holds the encoded literals of some successful calls.
	successfulValues [][]byte
	// bestDecision is the decision here of the method's best call (see climb.go), or nil.
	bestDecision *decision
	// isResult is set for the places in a reply.
	isResult bool
	// looksLikeID is set if the name or the type suggests a value that the program issues.
	looksLikeID bool
	// hasIssuer is set once a reply has had an ID that, judging by names, is of the kind that the place takes.
	hasIssuer bool

	// bestFitness is scratch space for builder.anyFact.
	bestFitness float64
}

// maxPlaces limits the places of a Generator, since a recursive type has infinitely many.
const maxPlaces = 4096

// idWords end the names of the values that programs issue.
var idWords = []string{"id", "uuid", "token", "handle", "ticket", "ref"}

// newPlace returns a place of type t within outer. field is its name, or "".
func (g *Generator) newPlace(outer *place, t *candid.Type, field string) *place {
	t = t.Resolved()
	p := &place{number: len(g.places), method: outer.method, t: t, class: value.ClassOf(t),
		hint: outer.method.Hints.Of(t), name: outer.name, owner: outer.owner, isResult: outer.isResult}

	// A wrapper field, such as "Ok", says nothing, so the place keeps the outer name.
	if field != "" && field != "Ok" && field != codec.JSONField {
		p.name = words(field)
		if own := slices.Concat(outer.name, words(outer.hint.Type)); len(own) > 0 {
			p.owner = own
		}
	}
	endsInID := func(list []string) bool { return len(list) > 0 && slices.Contains(idWords, list[len(list)-1]) }
	p.looksLikeID = endsInID(p.name) || endsInID(words(p.hint.Type))
	g.joinNameGroup(p)

	g.places = append(g.places, p)
	return p
}

// words splits a name such as "order_ids" or "pkg.OrderID" into lowercase words, in the singular.
func words(name string) (list []string) {
	name = name[strings.LastIndexByte(name, '.')+1:]
	for word := range strings.FieldsFuncSeq(codec.SnakeCase(name), func(r rune) bool { return r == '_' || r == ' ' }) {
		if len(word) > 2 && !strings.HasSuffix(word, "ss") && !strings.HasSuffix(word, "us") {
			word = strings.TrimSuffix(word, "s")
		}
		list = append(list, word)
	}
	return list
}

// enter returns the place of an element of p, or of its field or case with the ID. It returns nil if p has no such
// field, or if there are too many places.
func (g *Generator) enter(p *place, id uint32) *place {
	if inner := p.inner[id]; inner != nil || len(g.places) >= maxPlaces || p.t == nil {
		return inner
	}

	t, name := p.t.Elem, ""
	if i := slices.IndexFunc(p.t.Fields, func(f candid.Field) bool { return f.ID == id }); i >= 0 {
		t, name = p.t.Fields[i].Type, p.t.Fields[i].Name
	}
	if t == nil {
		return nil
	}
	return p.add(id, g.newPlace(p, t, name))
}

func (p *place) add(id uint32, inner *place) *place {
	if p.inner == nil {
		p.inner = map[uint32]*place{}
	}
	p.inner[id] = inner
	return inner
}

// fact is one value in the argument or the reply of a successful call. Later arguments may reuse it.
type fact struct {
	place   *place
	kind    candid.Kind
	encoded []byte
	// hash is equal for equal values, even if they are integers of different types.
	hash uint64
	// isID is set if the value stands for one object wherever it occurs. A short name or a small number may not.
	isID bool
}

// factsOf returns the values in a call.
func (g *Generator) factsOf(c *value.Call) []fact {
	if facts, known := c.Memo.([]fact); known {
		return facts
	}

	var facts []fact
	if m := g.methods[c.Center]; m != nil {
		facts = g.appendFacts(facts, m.args, c.Arg)
		facts = g.appendFacts(facts, m.results, c.Reply)
		facts = g.appendDecoded(facts, m, c.Decoded)
		facts = g.appendIndex(facts, m, c.Index)
	}
	c.Memo = facts
	return facts
}

// maxFacts limits the facts that are taken from the Candid argument and reply of one call.
const maxFacts = 96

// appendFacts appends the values in a message. root is the place of the message's list of arguments or results.
func (g *Generator) appendFacts(facts []fact, root *place, message []byte) []fact {
	parts := g.messages.Decode(message).Parts
	places, children := make([]*place, len(parts)), make([]int, len(parts)+1)
	for i, part := range parts {
		position := children[part.Parent+1]
		children[part.Parent+1]++

		// A time is a record, but counts as one value, so its fields get no places.
		if part.Parent < 0 {
			places[i] = root.inner[uint32(position)]
		} else if outer := places[part.Parent]; outer != nil && outer.class == value.None {
			places[i] = g.enter(outer, innerID(message, parts[part.Parent], position))
		}

		p := places[i]
		if p == nil || p.class == value.None || p.class != value.ClassOf(part.Type) || len(facts) == maxFacts {
			continue
		}
		if encoded := message[part.Start:part.End]; !p.isUnset(encoded) {
			facts = append(facts, newFact(p, part.Type.Kind, encoded))
		}
	}
	return facts
}

// isUnset reports whether a reply's value at p is the zero value of an ID, which stands for no object.
func (p *place) isUnset(encoded []byte) bool {
	isText := p.class == value.Text || p.class == value.Blob
	return p.isResult && isText && len(bytes.Trim(value.Contents(p.class, encoded), "0-\x00")) == 0
}

// innerID returns the ID for Generator.enter of the value at a position within outer.
func innerID(message []byte, outer candid.Part, position int) uint32 {
	switch outer.Type.Kind {
	case candid.Record:
		return outer.Type.Fields[position].ID
	case candid.Variant:
		return value.CaseOf(message, outer).ID
	}
	return 0
}

// appendDecoded appends the values that a reply of m has in JSON. Their places are known only by their keys.
func (g *Generator) appendDecoded(facts []fact, m *method, decoded []byte) []fact {
	for _, f := range g.messages.Facts(decoded) {
		id := f.Label + uint32(f.Class)
		if f.Class == value.None || m.decoded.inner[id] == nil && len(g.places) >= maxPlaces {
			continue
		}

		p := m.decoded.inner[id]
		if p == nil {
			p = m.decoded.add(id, g.newPlace(m.decoded, &candid.Type{Kind: f.Kind}, g.fieldNames[f.Label]))
		}
		facts = append(facts, newFact(p, f.Kind, f.Encoded))
	}
	return facts
}

// appendIndex appends the index of a log entry, as if m had returned it as an ID.
func (g *Generator) appendIndex(facts []fact, m *method, index []byte) []fact {
	if index == nil {
		return facts
	}
	if m.index == nil {
		m.index = &place{method: m, hint: new(hints.Hint), owner: words(m.Name), isResult: true}
		m.index.add(0, g.newPlace(m.index, &candid.Type{Kind: candid.Nat64}, "index")).looksLikeID = true
	}
	return g.appendFacts(facts, m.index, index)
}

func newFact(p *place, kind candid.Kind, encoded []byte) fact {
	f := fact{place: p, kind: kind, encoded: encoded, hash: value.Hash(p.class, kind, encoded)}
	if p.identifiesObject() && p.class != value.Integer {
		f.isID = p.looksLikeID && len(encoded) > 3 || len(encoded) > 16
	} else if p.identifiesObject() {
		f.isID = candid.Integer(kind, encoded).BitLen() > 16
	}
	return f
}
