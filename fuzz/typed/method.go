package typed

import (
	"math"
	"math/bits"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// Method describes a method, or a kind of command.
type Method struct {
	*value.Signature
	// Name is the method's name in Hints.
	Name    string
	Results []*candid.Type
	Hints   *hints.Hints
	Query   bool
	// IsCommand is set if the argument is encoded again, which needs all of its fields.
	IsCommand bool
	// Parsed has valid texts for the parts of Types that the program parses.
	Parsed map[*candid.Type][]string
	// TriesSparse is set if a large argument that seldom succeeds is also tried with many empty texts and lists.
	TriesSparse bool
	// Center identifies the method, as in value.Call.
	Center int
	// Weight is its relative frequency.
	Weight int
}

// method is a Method, with what a Generator has learned about it.
type method struct {
	Method
	// args, results and decoded hold the outermost places.
	args, results, decoded *place
	// index holds the place of value.Call.Index, once a call has had one.
	index       *place
	requiredIDs []*place

	// bit stands for the method in a set. Beyond 64 methods, several share one.
	bit uint64
	// needs is the set of the updates that have come before every success so far.
	needs  uint64
	calls  rate
	summit summit

	// factor is its weight in the current style.
	factor float64
	// failures counts its failed calls since the sequence last had a success.
	failures int
}

func (g *Generator) newMethod(described Method) *method {
	m := &method{Method: described, bit: 1 << (len(g.list) % 64), needs: math.MaxUint64}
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

// findRequiredIDs adds the IDs at and within p to those of its method. Of pointers, it enters only a whole argument.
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

// succeeded returns the set of the updates among the calls, and sets g.counts.
func (g *Generator) succeeded(calls *value.Call) (set uint64) {
	clear(g.counts)
	for n := 0; calls != nil && n < 4*linkReach; calls, n = calls.Older, n+1 {
		if m := g.methods[calls.Center]; m != nil && !m.Query {
			set |= m.bit
			g.counts[m.Center]++
		}
	}
	return set
}

// weightOf returns the relative probability of calling m next.
func (g *Generator) weightOf(m *method) float64 {
	weight := m.factor / float64(1+m.failures)
	switch {
	case m.calls.successes == 0 && !g.builder.isSupplied(m):
		return weight / (4 + m.calls.tries/100)
	case m.calls.successes == 0:
		// Its prerequisites are unknown. They are more likely to be met the more has happened.
		return weight * float64(1+bits.OnesCount64(g.done)) / 2 / (1 + m.calls.tries/200)
	case m.needs&^g.done != 0 && !g.builder.isSupplied(m):
		return weight * 0.01
	case m.needs&^g.done != 0:
		// The first successes may have had more before them than they needed.
		return weight * (0.03 + 2/(2+m.calls.successes))
	}

	if m.Query {
		return weight
	}

	// A method that ends its object's life must leave the others time to use it.
	for _, p := range m.requiredIDs {
		weight *= max(p.use.lift(), 0.4)
	}

	// Methods that only create things always succeed, and would spread the others' calls over many objects.
	depth := float64(bits.OnesCount64(m.needs))
	if m.calls.successes < 8 {
		depth = min(depth, 4)
	}

	// The state in which a method can succeed may be rare, and must be used while it lasts.
	usual := g.successes / float64(len(g.list))
	rarity := math.Pow(2*usual/(m.calls.successes+usual/4), 0.75)
	surplus := float64(g.counts[m.Center]) / (1 + depth)
	return weight * rarity * (1 + depth/2) / (1 + surplus*(1+surplus)/2)
}
