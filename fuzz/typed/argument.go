package typed

import (
	"bytes"
	"encoding/binary"
	"math/big"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// builder makes one argument, and keeps its decisions until their result is known.
type builder struct {
	*Generator
	method    *method
	decisions []decision
	// climbs is set if the argument varies the method's summit.
	climbs bool
	// isSparse is set if it leaves half of its texts and lists empty instead.
	isSparse bool

	memory
	// taken has the hashes of the objects that the argument names so far.
	taken []uint64
	// related has those of the values that a call had together with one of them.
	related []uint64
	// promise is the least of their results of promiseOf.
	promise float64
	// refused has the failures of the current sequence.
	refused []refusal
	// lastTime is the latest time in the argument so far. Two times are mostly the ends of an interval.
	lastTime time.Time

	scratch []offer
	counted []*place
}

// decision is the value at one place of an argument.
type decision struct {
	place *place
	// choice is the index in place.choices, unless the value is a fact of the place from.
	choice   int
	from     *place
	relation relation
	encoded  []byte
	hash     uint64
}

// argument returns an argument of m.
func (b *builder) argument(m *method) []byte {
	b.method = m
	b.decisions = b.decisions[:0]
	b.taken = b.taken[:0]
	b.promise = 1
	b.isSparse = b.shouldBeSparse(m)
	b.climbs = !b.isSparse && b.shouldClimb(m)
	b.lastTime = time.Time{}
	if len(m.Args) > 0 || len(m.Samples) > 0 {
		return b.values.Argument(m.Signature)
	}

	b.values.Canister, b.values.Room = m.Canister, generate.MaxValues
	out := append(make([]byte, 0, len(m.Header)+64), m.Header...)
	for i, t := range m.Types {
		out = b.appendValue(out, t, m.args.inner[uint32(i)], 0)
	}
	if b.values.Room < generate.MaxValues/2 && !value.Decodes(out) {
		b.decisions = b.decisions[:0]
		return b.values.Argument(m.Signature)
	}
	return out
}

// maxDepth is the nesting from which values are left to package generate, which ends every recursion.
const maxDepth = 8

// appendValue appends a value of type t. p may be nil.
func (b *builder) appendValue(out []byte, t *candid.Type, p *place, depth int) []byte {
	t = t.Resolved()
	if p == nil || depth >= maxDepth || b.values.Room <= 0 {
		return b.values.AppendValue(out, t, depth)
	}
	if p.choices == nil {
		p.choices = b.choicesOf(p, depth)
	}
	b.values.Room--

	innerDepth := depth + 1
	if b.values.IsNilableList(t) {
		innerDepth = depth
	}
	inner := func(id uint32, t *candid.Type) { out = b.appendValue(out, t, b.enter(p, id), innerDepth) }
	switch {
	case p.class != value.None && p.class != value.Principal || t.Kind == candid.Float32 || t.Kind == candid.Float64:
		return b.appendScalar(out, p)
	case t.Kind == candid.Record:
		if varied := b.values.Varied(t); varied != nil {
			return append(out, varied...)
		}
		for _, f := range t.Fields {
			inner(f.ID, f.Type)
		}
	case len(p.choices) == 0:
		return b.values.AppendValue(out, t, depth)
	default:
		n := b.choose(p)
		if p.hint.Length > 0 {
			n = p.hint.Length
		}
		out = binary.AppendUvarint(out, uint64(n))
		if t.Kind == candid.Variant {
			inner(t.Fields[n].ID, t.Fields[n].Type)
		}
		for i := 0; i < n && t.Elem != nil; i++ {
			inner(0, t.Elem)
		}
	}
	return out
}

// choose decides on a Boolean, a pointer, the length of a list or the case of a variant, and returns it as a number.
func (b *builder) choose(p *place) int {
	i := b.weighted(len(p.choices), func(i int) float64 { return b.weightOf(p, i) })
	if kept := b.kept(p); kept != nil {
		i = kept.choice
	}
	if b.isSparse && p.t.Kind == candid.Vec && b.values.WithProbability(50) {
		i = 0
	}
	b.decisions = append(b.decisions, decision{place: p, choice: i})
	return i
}

func (b *builder) weightOf(p *place, i int) float64 {
	c := &p.choices[i]
	return c.weight(&p.total, literalDoubt) * b.style.factors[c.group]
}

// factWeight is how much more likely facts are than a literal of the same weight, since they stand for many places.
const factWeight = 2

// appendScalar appends a literal or a fact.
func (b *builder) appendScalar(out []byte, p *place) []byte {
	offers, most := b.offers(p)
	if !p.namesObject() {
		most *= b.style.factors[groupFact]
	}

	// A literal is no issued ID, unless one has worked: the client may choose the IDs.
	literalWorked := slices.ContainsFunc(p.choices, func(c choice) bool { return c.successes > 0 })
	if !literalWorked && b.hasNamedID(p) {
		most = max(most, 1) * 4
	}
	i := b.weighted(len(p.choices)+1, func(i int) float64 {
		if i == len(p.choices) {
			return factWeight * most
		}
		return b.weightOf(p, i)
	})
	if b.isSparse && p.class == value.Text && b.values.WithProbability(50) {
		i = p.emptyChoice
	}

	d, start := decision{place: p}, len(out)
	kept := b.kept(p)
	if kept != nil && kept.from == nil {
		i = kept.choice
	} else if kept != nil && len(offers) > 0 {
		i, offers = len(p.choices), offersOnly(offers, kept.from)
	}

	switch {
	case i == len(p.choices):
		d.relation = b.pickRelation(p)
		f := b.pickFact(p, offers, d.relation)
		d.from = f.place
		out = b.appendFact(out, p, f)
	case kept != nil && kept.from == nil && b.values.WithProbability(70): // a name may be taken by now, or a time past
		d.choice = i
		out = append(out, kept.encoded...)
	default:
		d.choice = i
		out = p.choices[i].generate(b, out)
	}
	if d.from == nil && p.hasIssuer && !literalWorked {
		b.promise = leastPromise
	}

	d.encoded = out[start:]
	d.hash = value.Hash(p.class, p.t.Kind, d.encoded)
	b.decisions = append(b.decisions, d)

	if p.namesObject() {
		b.taken = append(b.taken, d.hash)
	}
	if p.class == value.Time {
		b.lastTime = value.DecodeTime(d.encoded)
	}
	return out
}

// appendFact appends f, or sometimes an amount or a time that is near it.
func (b *builder) appendFact(out []byte, p *place, f *fact) []byte {
	switch {
	case p.class == value.Integer:
		n := candid.Integer(f.kind, f.encoded)
		if !p.looksLikeID && len(p.hint.Declared.Integers) == 0 && b.values.WithProbability(35) {
			n = b.near(n)
		}
		return candid.AppendInteger(out, p.t.Kind, n)
	case p.class == value.Time && b.values.WithProbability(35):
		shift := b.Period() * generate.Pick(b, []time.Duration{1, 1, -1})
		return value.AppendTime(out, value.DecodeTime(f.encoded).Add(shift))
	}
	return append(out, f.encoded...)
}

// near returns a part of n, or one of its neighbours.
func (b *builder) near(n *big.Int) *big.Int {
	switch b.IntN(5) {
	case 0:
		return n.Rsh(n, 1)
	case 1, 2:
		if n.IsInt64() && n.Sign() > 0 {
			return n.SetInt64(1 + b.Int64N(n.Int64()))
		}
	}
	return b.values.Near(n, 100)
}

// maxWorked limits place.worked.
const maxWorked = 8

// learn counts a result for the decisions of the latest argument.
func (b *builder) learn(success bool) {
	for i := range b.decisions {
		d := &b.decisions[i]
		p := d.place
		p.total.add(success)
		if d.from == nil {
			p.choices[d.choice].add(success)
		} else {
			p.relations[d.relation].add(success)
		}
		if d.encoded == nil {
			continue
		}

		b.learnLinks(d, success)
		switch {
		case !success || d.from != nil:
		case slices.ContainsFunc(p.worked, func(old []byte) bool { return bytes.Equal(old, d.encoded) }):
		case len(p.worked) < maxWorked:
			p.worked = append(p.worked, d.encoded)
		default:
			p.worked[b.IntN(maxWorked)] = d.encoded
		}
	}
}
