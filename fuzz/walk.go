package fuzz

import (
	"math/big"
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
)

// Business logic refuses most random calls, and its bugs lie behind several calls that succeed: a deposit, a loan, a
// fall of the price, a liquidation. A walk is a sequence of successful calls. It mutates each call until the call
// succeeds, and undoes the tries that failed (attempt.go). It learns which values each field needs (draft.go,
// decision_point.go, link.go), which methods can succeed when (success_rate.go), and which states are rare enough to
// resume from (milestone.go). Heuristics steer it at each stage (heuristic.go).

// walker is the strategy that generates walks. It has their main loop, and the knowledge that their heuristics share.
type walker struct {
	*player
	profile    walkProfile
	heuristics []stagedHeuristic

	// updates are the update methods of the configured canisters.
	updates []*runner.Method
	// actors are the main users of the current sequence.
	actors [][]byte

	// methods is indexed by cost center, which is the runner's number for a method.
	methods      []methodStats
	drafts       *draftGenerator
	milestones   *milestones
	successRates *successRates
	boundaries   *boundaryFinder
}

// methodStats is what walks have learned about a method.
type methodStats struct {
	// successes counts the method's successful calls, except replayed ones.
	successes int
	// outcomes has a milestone for each way in which a call of the method has ended.
	outcomes []*milestone
	// examples are some successful calls, from which new calls are derived.
	examples []*callDraft
	// depth is the length of the shortest history that ends with a success of the method, or 0 before the first
	// success.
	depth int
	// weight is the method's relative frequency in the current walk.
	weight float64
	// failures counts the method's recent attempts that failed.
	failures int
}

// maxExamples limits methodStats.examples.
const maxExamples = 12

// addSuccess counts a new successful call of the method, and may keep it as an example.
func (r *methodStats) addSuccess(g *stepGenerator, call *callDraft) {
	r.successes++
	for i, c := range call.decisions {
		if c.isInteger() && call.integer(i).Cmp(big.NewInt(100*tinyAmount)) > 0 {
			c.point.takesAmounts = true
		}
	}

	known := func(d *callDraft) bool { return d.SameCall(&call.Step) }
	switch {
	case len(call.decisions) == 0 || call.hasTinyAmount() || slices.ContainsFunc(r.examples, known):
	case len(r.examples) < maxExamples:
		r.examples = append(r.examples, call)
	case g.WithProbability(25):
		r.examples[g.IntN(maxExamples)] = call
	}
}

func newWalker(of *worker) *walker {
	// The last element of methods belongs to player.eventMethod.
	w := &walker{player: newPlayer(of), heuristics: newHeuristics(), methods: make([]methodStats, of.Centers+1)}
	w.drafts = newDraftGenerator(w)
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

// minUpdatesForWalks is the number of update methods that an application needs for walks to run.
const minUpdatesForWalks = 3

// weight implements strategy. It grows with the number of updates that have never succeeded as the first call of a
// sequence, since an application without such preconditions has no deep business logic.
func (w *walker) weight(*worker) uint64 {
	// The other strategies have the start of a search to themselves, since they find shallow bugs sooner.
	tooEarly := w.Work <= 2*stallWork || len(w.corpus) == 0
	if tooEarly || !w.savesStates() || len(w.updates) < minUpdatesForWalks {
		return 0
	}

	deep := 0
	for _, m := range w.updates {
		if w.methods[m.Center].depth != 1 {
			deep++
		}
	}

	// For a Go package, typedCalls reaches deep states sooner. Walks add only that they find the limits of amounts.
	most := 10
	if w.generator.typed != nil {
		most = 3
	}
	return uint64(min(1+3*deep, len(w.updates)-minUpdatesForWalks+1, most))
}

// explore implements strategy.
func (w *walker) explore(*worker) error { return w.walk() }

// walk builds one sequence of successful calls.
func (w *walker) walk() error {
	g := w.generator
	start := &stageContext{from: w.milestones.pick()}
	start.length = g.LogUniform(6, 24)
	newWalkProfile(w)

	begun, err := w.runHeuristics(stageStart, start)
	if err == nil && !begun {
		err = w.beginAtStart()
	}
	w.callAsActors()

	for i, n := 0, start.length; i < n && err == nil; i++ {
		before := w.history
		err = w.advance()

		// A rare success may not come again soon, so build on it at once.
		h := w.history
		called := h != before && h.call.target != w.eventMethod
		if called && w.methods[h.call.target.Center].successes < rareHits {
			n = max(n, i+6)
		}
	}
	if err != nil {
		return err
	}

	return w.endSequence(generate.Pick(g, []int{0, 0, 0, 0, 1, 3}))
}

// runHeuristics applies the heuristics of a stage until one is done, and reports whether one was.
func (w *walker) runHeuristics(at stage, sc *stageContext) (done bool, err error) {
	for _, h := range w.heuristics {
		if h.stage != at {
			continue
		}
		if done, err := h.apply(w, sc); done || err != nil {
			return done, err
		}
	}
	return false, nil
}

// advance makes one move of a walk.
func (w *walker) advance() error {
	if done, err := w.runHeuristics(stageMove, &stageContext{}); done || err != nil {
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
	_, err := w.attempt(attemptRequest{method: m, setupDepth: w.profile.setupDepth})
	return err
}

// callAsActors makes the walk's main users the callers of generated calls.
func (w *walker) callAsActors() { w.generator.Callers = append(w.generator.Callers[:0], w.actors...) }

// beginAtStart starts a walk at the initial state, with a few users.
func (w *walker) beginAtStart() error {
	g := w.generator
	err := w.replayTo(nil)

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

	return w.upgradeOlder(w.applyEvent)
}
