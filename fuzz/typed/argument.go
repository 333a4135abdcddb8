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

// builder generates one argument, and keeps its decisions until the call's result is known. For each position (place)
// in the argument it decides between a literal, which is a new value, and a fact, which is a value of an earlier
// successful call, such as an ID.
type builder struct {
	*Generator
	method    *method
	decisions []decision
	// mutatesBest is set if the argument is a mutation of the method's best call (see climb.go).
	mutatesBest bool
	// isSparse is set if the argument leaves half of its texts and lists empty. It excludes mutatesBest.
	isSparse bool

	valuePool
	// taken has the hashes of the objects that the argument names so far.
	taken []uint64
	// related has the hashes of the values that an earlier call had together with one of the objects in taken.
	related []uint64
	// viability estimates, from minViability to 1, how usable the least usable object in the argument is.
	viability float64
	// refused has the objects of the failed calls in the current sequence.
	refused []refusal
	// lastTime is the latest time in the argument so far. Two times are mostly the ends of an interval.
	lastTime time.Time

	// scratch is a buffer for candidatesFor.
	scratch []candidate
	// counted is a buffer for learnLinks.
	counted []*place
}

// decision is the value at one place of an argument.
type decision struct {
	place *place
	// choice is the index in place.choices of the way in which a literal was made. It is unused for a fact.
	choice int
	// from is the place of the fact that was reused, or nil for a literal.
	from *place
	// relation is how the fact was to relate to the argument's other objects.
	relation relation
	// encoded is the value in Candid. It is nil for a decision of builder.choose.
	encoded []byte
	hash    uint64
}

// argument returns an argument of m.
func (b *builder) argument(m *method) []byte {
	b.method = m
	b.decisions = b.decisions[:0]
	b.taken = b.taken[:0]
	b.viability = 1
	b.isSparse = b.shouldBeSparse(m)
	b.mutatesBest = !b.isSparse && b.shouldMutateBest(m)
	b.lastTime = time.Time{}

	// Prescribed arguments and samples leave nothing to decide.
	if len(m.Args) > 0 || len(m.Samples) > 0 {
		return b.values.Argument(m.Signature)
	}

	b.values.Canister, b.values.Room = m.Canister, generate.MaxValues
	out := append(make([]byte, 0, len(m.Header)+64), m.Header...)
	for i, t := range m.Types {
		out = b.appendValue(out, t, m.args.inner[uint32(i)], 0)
	}

	// An argument with very many values may exceed a decoder's limits.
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
		// n is a Boolean, the presence of a pointer, the length of a list, or the case of a variant.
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
	if kept := b.keptDecision(p); kept != nil {
		i = kept.choice
	}
	if b.isSparse && p.t.Kind == candid.Vec && b.values.WithProbability(50) {
		i = 0
	}
	b.decisions = append(b.decisions, decision{place: p, choice: i})
	return i
}

// weightOf returns the relative probability of choice i at p in the current style.
func (b *builder) weightOf(p *place, i int) float64 {
	c := &p.choices[i]
	return c.weight(&p.total, literalPriorFloor) * b.style.factors[c.group]
}

// factWeight multiplies the weight of the best candidate place, since that weight stands for the facts of all
// candidates.
const factWeight = 2

// appendScalar appends a literal or a fact.
func (b *builder) appendScalar(out []byte, p *place) []byte {
	candidates, most := b.candidatesFor(p)
	if !p.identifiesObject() {
		most *= b.style.factors[groupFact]
	}

	// Where an ID is expected, facts are preferred until a literal has worked. The client may choose the IDs.
	literalWorked := slices.ContainsFunc(p.choices, func(c choice) bool { return c.successes > 0 })
	if !literalWorked && b.hasNamedID(p) {
		most = max(most, 1) * 4
	}

	// i is a choice of a literal, or len(p.choices) for a fact.
	i := b.weighted(len(p.choices)+1, func(i int) float64 {
		if i == len(p.choices) {
			return factWeight * most
		}
		return b.weightOf(p, i)
	})
	if b.isSparse && p.class == value.Text && b.values.WithProbability(50) {
		i = p.emptyChoice
	}

	// A decision that is kept from the best call overrides i.
	d, start := decision{place: p}, len(out)
	kept := b.keptDecision(p)
	if kept != nil && kept.from == nil {
		i = kept.choice
	} else if kept != nil && len(candidates) > 0 {
		i, candidates = len(p.choices), onlyCandidate(candidates, kept.from)
	}

	switch {
	case i == len(p.choices):
		d.relation = b.pickRelation(p)
		f := b.pickFact(p, candidates, d.relation)
		d.from = f.place
		out = b.appendFact(out, p, f)
	case kept != nil && kept.from == nil && b.values.WithProbability(70): // a name may be taken by now, or a time past
		d.choice = i
		out = append(out, kept.encoded...)
	default:
		d.choice = i
		out = p.choices[i].generate(b, out)
	}

	// A literal in place of an issued ID will probably be refused.
	if d.from == nil && p.hasIssuer && !literalWorked {
		b.viability = minViability
	}

	d.encoded = out[start:]
	d.hash = value.Hash(p.class, p.t.Kind, d.encoded)
	b.decisions = append(b.decisions, d)

	if p.identifiesObject() {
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

// near returns a fraction of n, or one of its neighbours.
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

// maxSuccessfulValues limits place.successfulValues.
const maxSuccessfulValues = 8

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
		case slices.ContainsFunc(p.successfulValues, func(old []byte) bool { return bytes.Equal(old, d.encoded) }):
		case len(p.successfulValues) < maxSuccessfulValues:
			p.successfulValues = append(p.successfulValues, d.encoded)
		default:
			p.successfulValues[b.IntN(maxSuccessfulValues)] = d.encoded
		}
	}
}
