package typed

import (
	"math"
	"math/bits"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// Method describes a method that a Generator may call, or one kind of command that a method decodes from bytes.
type Method struct {
	*value.Signature
	// Name is the method's name in Hints.
	Name    string
	Results []*candid.Type
	Hints   *hints.Hints
	Query   bool
	// IsCommand is set if the argument is encoded again as a command. The argument must then have all of its fields.
	IsCommand bool
	// Parsed has valid texts for the parts of Types that the program parses.
	Parsed map[*candid.Type][]string
	// TriesSparse is set if a large argument that seldom succeeds is also tried with many empty texts and lists.
	TriesSparse bool
	// Center identifies the method, as in value.Call.
	Center int
	// Weight is the method's relative frequency.
	Weight int
}

// method is a Method, with what a Generator has learned about it.
type method struct {
	Method
	// args is the root of the places in the arguments.
	args *place
	// results is the root of the places in the reply.
	results *place
	// decoded is the root of the places of values that the reply holds in JSON.
	decoded *place
	// index is the root of the place of value.Call.Index. It is nil until a call has had an index.
	index *place
	// requiredIDs are the places of the IDs that every argument has.
	requiredIDs []*place

	// bit stands for the method in a set of methods. Beyond 64 methods, several share a bit.
	bit uint64
	// prerequisites is the set of the updates that have come before every success of the method so far.
	prerequisites uint64
	// calls counts the method's calls and successes.
	calls rate
	best  bestCall

	// factor is the method's weight in the current style.
	factor float64
	// failures counts the method's failed calls in the current sequence. A successful update may halve it.
	failures int
}

func (g *Generator) newMethod(described Method) *method {
	m := &method{Method: described, bit: 1 << (len(g.list) % 64), prerequisites: math.MaxUint64}
	root := func(types []*candid.Type, name func(i int) string, isResult bool) *place {
		p := &place{method: m, hint: new(hints.Hint), owner: words(m.Name), isResult: isResult}
		for i, t := range types {
			p.add(uint32(i), g.newPlace(p, t, name(i)))
		}
		return p
	}

	m.args = root(m.Types, func(i int) string { return m.Hints.Param(m.Name, i) }, false)
	m.results = root(m.Results, func(int) string { return "" }, true)
	m.decoded = root(nil, nil, true)

	seen := map[*candid.Type]bool{}
	for i, t := range m.Types {
		g.noteFieldNames(t, seen)
		g.findRequiredIDs(m.args.inner[uint32(i)], 0)
	}
	return m
}

// findRequiredIDs adds the IDs at and within p to the requiredIDs of its method. It skips lists, variants and pointers,
// which may be empty, except for a pointer that is a whole argument.
func (g *Generator) findRequiredIDs(p *place, depth int) {
	switch {
	case p == nil || depth == maxDepth:
	case p.class != value.None:
		if p.looksLikeID {
			p.method.requiredIDs = append(p.method.requiredIDs, p)
		}
	case p.t.Kind == candid.Record:
		for _, f := range p.t.Fields {
			g.findRequiredIDs(g.enter(p, f.ID), depth+1)
		}
	case p.t.Kind == candid.Opt && depth == 0:
		g.findRequiredIDs(g.enter(p, 0), depth+1)
	}
}

func (g *Generator) noteFieldNames(t *candid.Type, seen map[*candid.Type]bool) {
	if t == nil || seen[t.Resolved()] {
		return
	}
	t = t.Resolved()
	seen[t] = true

	g.noteFieldNames(t.Elem, seen)
	for _, f := range t.Fields {
		g.fieldNames[f.ID] = f.Name
		g.noteFieldNames(f.Type, seen)
	}
}

// succeeded returns the set of the updates among the recent calls, and sets g.succeededCounts.
func (g *Generator) succeeded(calls *value.Call) (set uint64) {
	clear(g.succeededCounts)
	for n := 0; calls != nil && n < 4*poolWindow; calls, n = calls.Older, n+1 {
		if m := g.methods[calls.Center]; m != nil && !m.Query {
			set |= m.bit
			g.succeededCounts[m.Center]++
		}
	}
	return set
}

// weightOf returns the relative probability of calling m next. It is low while the IDs or the prerequisites of m are
// missing.
func (g *Generator) weightOf(m *method) float64 {
	weight := m.factor / float64(1+m.failures)
	switch {
	case m.calls.successes == 0 && !g.builder.hasRequiredIDs(m):
		return weight / (4 + m.calls.tries/100)
	case m.calls.successes == 0:
		// Its prerequisites are unknown. They are more likely to be met the more has happened.
		return weight * float64(1+bits.OnesCount64(g.succeededSet)) / 2 / (1 + m.calls.tries/200)
	case m.prerequisites&^g.succeededSet != 0 && !g.builder.hasRequiredIDs(m):
		return weight * 0.01
	case m.prerequisites&^g.succeededSet != 0:
		// A prerequisite may be false: the first successes may have had more calls before them than they needed.
		return weight * (0.03 + 2/(2+m.calls.successes))
	}

	if m.Query {
		return weight
	}

	// A method that ends its object's life, such as Delete, must leave the other methods time to use the object.
	for _, p := range m.requiredIDs {
		weight *= max(p.liveness.lift(), 0.4)
	}

	// Methods with many prerequisites are preferred. Methods that only create objects always succeed, and would spread
	// the other methods' calls over many objects.
	depth := float64(bits.OnesCount64(m.prerequisites))
	if m.calls.successes < 8 {
		depth = min(depth, 4)
	}

	// The state in which a rare method can succeed must be used while it lasts. A method that has often succeeded in
	// this sequence loses weight.
	usual := g.successes / float64(len(g.list))
	rarity := math.Pow(2*usual/(m.calls.successes+usual/4), 0.75)
	surplus := float64(g.succeededCounts[m.Center]) / (1 + depth)
	return weight * rarity * (1 + depth/2) / (1 + surplus*(1+surplus)/2)
}
