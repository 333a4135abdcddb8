package typed

import (
	"math/bits"
	"math/rand/v2"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/goprogram/module/calltext"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// Generator generates calls of a Go package that are likely to succeed, and learns from their results. Its user calls
// NewStyle before each sequence, and Next and Learn for each call.
type Generator struct {
	*rand.Rand
	// values generates the values for which this package has no better source.
	values   *generate.Generator
	messages value.Cache
	now      func() time.Time
	// durations are the constants in the source that look like periods of time.
	durations []time.Duration

	// list has the methods in the order in which New got them.
	list []*method
	// methods has the same methods by Method.Center.
	methods map[int]*method
	// places has every position in an argument or reply that has been seen so far.
	places []*place
	// fieldNames has the names of the fields in arguments, by their Candid IDs.
	fieldNames map[uint32]string
	// nameGroups has the groups of places with one name and type.
	nameGroups map[string]*nameGroup

	style   style
	builder builder
	// succeededSet has the bits of the updates that had succeeded in the sequence before the latest call.
	succeededSet uint64
	// succeededCounts counts the successful calls of each update in the sequence, by center.
	succeededCounts map[int]int
	// successes counts the successful calls of all methods.
	successes float64
	// weights is a buffer for the weights of the methods in list.
	weights []float64
}

// New returns a Generator that takes its random numbers from values. now returns the simulated time.
func New(values *generate.Generator, methods []Method, now func() time.Time) *Generator {
	g := &Generator{Rand: values.Rand, values: values, messages: value.Cache{}, now: now, methods: map[int]*method{},
		fieldNames: map[uint32]string{}, nameGroups: map[string]*nameGroup{}, succeededCounts: map[int]int{}}
	g.builder.Generator = g

	for i, described := range methods {
		m := g.newMethod(described)
		g.list = append(g.list, m)
		g.methods[m.Center] = m

		if i == 0 || m.Hints != methods[i-1].Hints {
			_, durations := value.RoundConstants(m.Hints.Source.Integers)
			g.durations = append(g.durations, durations...)
		}
	}
	g.style = style{factors: styleFactors[0], ageFactor: 1}
	return g
}

// NewStyle chooses the mix of methods and values for the next sequence.
func (g *Generator) NewStyle() {
	g.style = style{factors: generate.Pick(g, styleFactors), ageFactor: generate.Pick(g, []float64{0.2, 0.5, 0.8, 1}),
		salt: g.Uint64(), favoritePercent: generate.Pick(g, []int{0, 50, 90}),
		ignoresLiveness: g.values.WithProbability(40)}

	g.builder.refused = nil

	// A method that undoes the others' work can keep a sequence from getting anywhere.
	rare := generate.Pick(g, []int{0, 25, 40, 55})
	for _, m := range g.list {
		m.failures = 0
		m.factor = float64(m.Weight) * generate.Pick(g, []float64{1, 1, 1, 3})
		if m.Query || g.values.WithProbability(rare) {
			m.factor /= 16
		}
	}
}

// Next returns the center of a method that is likely to succeed after the calls, with an argument. calls has the
// sequence's successful calls. ok is false if callable reports false for every center.
func (g *Generator) Next(calls *value.Call, callable func(center int) bool) (center int, arg []byte, ok bool) {
	g.builder.loadPool(calls)
	g.succeededSet = g.succeeded(calls)
	g.weights = g.weights[:0]
	for _, m := range g.list {
		g.weights = append(g.weights, 0)
		if callable(m.Center) {
			g.weights[len(g.weights)-1] = g.weightOf(m)
		}
	}

	// Generating a call costs far less than running it, so one that will probably fail is mostly dropped.
	for tries := 0; ; tries++ {
		i := g.weighted(len(g.list), func(i int) float64 { return g.weights[i] })
		if i < 0 {
			return 0, nil, false
		}
		arg = g.builder.argument(g.list[i])
		if tries == maxDropped || g.Float64() <= g.builder.viability {
			return g.list[i].Center, g.withNils(g.list[i], arg), true
		}
	}
}

// withNils returns arg, sometimes with nil in the place of its empty lists and maps. Programs get nil from every client
// that leaves such a field out.
func (g *Generator) withNils(m *method, arg []byte) []byte {
	if len(m.Args) > 0 || m.IsCommand {
		return arg
	}
	if shorter := calltext.OmitEmpty(arg); shorter != nil && g.values.WithProbability(40) {
		return shorter
	}
	return arg
}

// maxDropped limits the calls that Next generates and drops before it returns one.
const maxDropped = 4

// Argument returns an argument for the method with the center, or nil if the Generator lacks that method.
func (g *Generator) Argument(center int, calls *value.Call) []byte {
	if g.methods[center] == nil {
		return nil
	}
	g.builder.loadPool(calls)
	return g.builder.argument(g.methods[center])
}

// Variety returns the number of different updates among the calls.
func (g *Generator) Variety(calls *value.Call) int { return bits.OnesCount64(g.succeeded(calls)) }

// IsRare reports whether the method with the center succeeds much less often than most.
func (g *Generator) IsRare(center int) bool {
	return g.methods[center].calls.successes < g.successes/float64(len(g.list))*2/3
}

// Learn takes the result of the call that Next has just returned. depth is the number of edges in the user's code that
// it ran.
func (g *Generator) Learn(success bool, depth int) {
	m := g.builder.method
	m.calls.add(success)
	g.builder.noteRefusals(success)
	g.builder.noteDepth(depth, success)
	g.builder.learn(success)
	if !success {
		m.failures++
		return
	}

	// An update that was missing before a success is no prerequisite.
	g.successes++
	m.prerequisites &= g.succeededSet

	// An update has changed the state, so the methods that have failed may succeed now.
	for _, other := range g.list {
		if !m.Query && g.values.WithProbability(50) {
			other.failures /= 2
		}
	}
}

// weighted returns a number below n with a probability in proportion to its weight, or -1 if all weights are 0.
func (g *Generator) weighted(n int, weight func(i int) float64) int {
	chosen, sum := -1, 0.0
	for i := range n {
		w := weight(i)
		if sum += w; w > 0 && g.Float64()*sum <= w {
			chosen = i
		}
	}
	return chosen
}
