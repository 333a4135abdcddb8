package fuzz

import (
	"math/big"
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
)

// Business logic refuses most random calls, and its bugs lie behind several calls that succeed: a deposit, a loan, a
// fall of the price, a liquidation. A walk is a sequence of successful calls. For each, it varies the call until it
// succeeds, and undoes the tries that failed (attempt.go). It learns which values each field needs (draft.go, slot.go,
// link.go), which methods can succeed when (success_rate.go), and which states are rare (milestone.go). Heuristics
// steer it at each stage (heuristic.go).

// walker is the strategy walk: its main loop, and the knowledge that its heuristics share.
type walker struct {
	*player
	style      style
	heuristics []staged

	// updates are the update methods of the configured canisters.
	updates []*runner.Method
	// actors are the main users of the current sequence.
	actors [][]byte

	// methods is indexed by cost center.
	methods      []methodRecord
	drafts       *drafts
	milestones   *milestones
	successRates *successRates
	boundaries   *boundaryFinder
}

// methodRecord is what walks have learned about a method.
type methodRecord struct {
	successes int
	outcomes  []*milestone
	examples  []*draft // successful calls
	// depth is the length of the shortest history that ends with a success of the method.
	depth int
	// weight is the method's relative frequency in the current walk, and failures the number of its recent attempts
	// that failed.
	weight   float64
	failures int
}

// maxExamples limits methodRecord.examples.
const maxExamples = 12

// addSuccess counts a new successful call of the method, and may keep it as an example.
func (r *methodRecord) addSuccess(g *generator, call *draft) {
	r.successes++
	for i, c := range call.decisions {
		if c.isInteger() && call.integer(i).Cmp(big.NewInt(100*trifle)) > 0 {
			c.slot.large = true
		}
	}

	known := func(d *draft) bool { return d.SameCall(&call.Step) }
	switch {
	case len(call.decisions) == 0 || call.isTrifling() || slices.ContainsFunc(r.examples, known):
	case len(r.examples) < maxExamples:
		r.examples = append(r.examples, call)
	case g.WithProbability(25):
		r.examples[g.IntN(maxExamples)] = call
	}
}

func newWalker(of *worker) *walker {
	// The last record is that of player.event.
	w := &walker{player: newPlayer(of), heuristics: newHeuristics(), methods: make([]methodRecord, of.Centers+1)}
	w.drafts = newDrafts(w)
	w.milestones = &milestones{w: w, byKey: map[uint64]*milestone{}}
	w.successRates = &successRates{w: w, rates: map[uint64]rate{}}
	w.boundaries = &boundaryFinder{w: w}

	for _, a := range w.Apps {
		for _, m := range a.Last.Methods {
			if !m.Query && !m.Invalid {
				w.updates = append(w.updates, m)
			}
		}
	}
	return w
}

// leastWalked is the number of update methods from which the strategy walk runs.
const leastWalked = 3

// weight implements strategy. It grows with the updates that have not succeeded as a first call, since an application
// without them has no deep business logic.
func (w *walker) weight(*worker) uint64 {
	// The other strategies have the start of a search to themselves, since they find shallow bugs sooner.
	tooEarly := w.Work <= 2*stallWork || len(w.corpus) == 0
	if tooEarly || !w.saves() || len(w.updates) < leastWalked {
		return 0
	}

	deep := 0
	for _, m := range w.updates {
		if w.methods[m.Center].depth != 1 {
			deep++
		}
	}

	// For a Go package, typedCalls reaches deep states sooner. Walks add the limits of amounts.
	most := 10
	if w.generator.typed != nil {
		most = 3
	}
	return uint64(min(1+3*deep, len(w.updates)-leastWalked+1, most))
}

// explore implements strategy.
func (w *walker) explore(*worker) error { return w.walk() }

// walk builds one sequence of successful calls.
func (w *walker) walk() error {
	g := w.generator
	start := &turn{from: w.milestones.pick()}
	start.length = g.LogUniform(6, 24)
	newStyle(w)

	begun, err := w.consult(stageStart, start)
	if err == nil && !begun {
		err = w.beginAtStart()
	}
	w.callAsActors()

	for i, n := 0, start.length; i < n && err == nil; i++ {
		before := w.history
		err = w.advance()

		// A rare success may not come again soon, so build on it at once.
		h := w.history
		called := h != before && h.call.target != w.event
		if called && w.methods[h.call.target.Center].successes < rareHits {
			n = max(n, i+6)
		}
	}
	if err != nil {
		return err
	}

	return w.finish(generate.Pick(g, []int{0, 0, 0, 0, 1, 3}))
}

// consult applies the heuristics of a stage until one is done, and reports whether one was.
func (w *walker) consult(at stage, tn *turn) (done bool, err error) {
	for _, h := range w.heuristics {
		if h.stage != at {
			continue
		}
		if done, err := h.apply(w, tn); done || err != nil {
			return done, err
		}
	}
	return false, nil
}

// advance takes one step of a walk.
func (w *walker) advance() error {
	if done, err := w.consult(stageMove, &turn{}); done || err != nil {
		return err
	}
	return w.callNext()
}

// callNext attempts a call of a promising update method, if any may be called.
func (w *walker) callNext() error {
	m := w.successRates.nextMethod()
	if m == nil {
		return nil
	}
	_, err := w.attempt(request{method: m, depth: w.style.depth})
	return err
}

// callAsActors makes the walk's main users the callers of generated calls.
func (w *walker) callAsActors() { w.generator.Callers = append(w.generator.Callers[:0], w.actors...) }

// beginAtStart starts a walk at the initial state, with a few users.
func (w *walker) beginAtStart() error {
	g := w.generator
	err := w.rewind(nil)

	// Only canisters can attach cycles.
	w.actors = nil
	paid := slices.ContainsFunc(w.Payments, func(p runner.Payments) bool { return p.Accepted > 0 })
	if paid && g.WithProbability(70) {
		w.actors = slices.Clone(payers)
	}
	for i := range generate.Pick(g, []int{2, 3, 3, 4}) - len(w.actors) {
		w.actors = append(w.actors, w.Users[i].Principal)
	}
	if g.WithProbability(30) {
		w.actors[g.IntN(len(w.actors))] = generate.Pick(g, g.allCallers)
	}
	if err != nil {
		return err
	}

	return w.upgradeOlder(w.happen)
}
