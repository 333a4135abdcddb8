package fuzzer

import (
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/generate"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/runner"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
)

// Business logic refuses most random calls, and its bugs lie behind several calls that succeed: a deposit, a loan, a
// fall of the price, a liquidation. A walk is a sequence of successful calls. For each, it varies the call until it
// succeeds, and undoes the tries that failed (attempt.go). It learns which values each field needs (slot.go, link.go,
// draft.go, boundary.go, drift.go), and which methods can succeed when (prospect.go). It starts from the states of rare
// events (milestone.go, peak.go), or from edits of the histories that led to them (history.go, rework.go). It also
// searches chains of calls that enable one another (chain.go).

// walker is the state of the strategy walk in one worker.
type walker struct {
	*worker
	style
	milestones milestones
	slots      map[uint64]*slot
	prospects  map[uint64]rate // see prospectKeys
	// methods is indexed by cost center (see budget).
	methods []methodRecord
	// queries are the queries in which integers are looked up.
	queries []*runner.Method
	// event stands for the method of the moves that are not successful calls: waits, upgrades, rests and refusals.
	event *runner.Method
	// amountSites holds the places at which properties compare amounts (see gapsIn).
	amountSites map[uint32]bool
	// replaying is set while earlier calls are made again. They do not count as successes of their methods.
	replaying bool
	// sought is the milestone whose history is being shortened, or nil. reached is set once it has a shorter one.
	sought  *milestone
	reached bool
	checks  checks
	// shortening is the work that shorten has taken so far (see budget).
	shortening uint64
	// checksFrom is the number of traced comparisons before those of the latest check of the invariants.
	checksFrom int
	// before and after are buffers for the comparisons of two runs.
	before, after []program.Comparison
	// updates are the update methods of the configured canisters.
	updates []*runner.Method
	// nested holds the state before each remedy that is being applied.
	nested []*runner.State
	// history holds the moves of the current sequence, and actors its main users.
	history *history
	actors  [][]byte
	// resumed, if not nil, is the failed call with which the next attempt begins.
	resumed *draft
	// favored, if not nil, is the method that chains try first.
	favored *runner.Method
	// insists is set while remedies are applied however seldom they have helped.
	insists bool
	// refusal holds the reply of the previous try, if that failed.
	refusal []byte
}

// methodRecord is what walks have learned about a method.
type methodRecord struct {
	successes int
	outcomes  []*milestone
	examples  []*draft // successful calls
	// enables learns which methods succeed only because of a call of this one (see follow).
	enables slot
	// depth is the length of the shortest history that ends with a success of the method.
	depth int
	// weight is the method's relative frequency in the current walk, and failures the number of its recent attempts
	// that failed.
	weight   float64
	failures int
}

func newWalker(of *worker) *walker {
	w := &walker{worker: of, slots: map[uint64]*slot{}, methods: make([]methodRecord, of.Target.Centers+1),
		event: &runner.Method{Center: of.Target.Centers}, amountSites: map[uint32]bool{}}
	w.Runner.SkipsChecks = w.skipsChecks
	w.milestones.byKey, w.prospects = map[uint64]*milestone{}, map[uint64]rate{}
	numeric := func(t *candid.Type) bool { return hasInteger(t, 0) }
	for _, a := range w.Apps {
		for _, m := range a.Last.Methods {
			if !m.Query {
				w.updates = append(w.updates, m)
			} else if m.Described && len(w.queries) < maxLookups &&
				slices.ContainsFunc(a.Interface.Methods[m.Name].Results, numeric) {
				w.queries = append(w.queries, m)
			}
		}
	}
	return w
}

// shares returns a factor for the time that walks get. It grows with the updates that have not succeeded as a first
// call, since an application without them has no deep business logic.
func (w *walker) shares() uint64 {
	deep := 0
	for _, m := range w.updates {
		if w.methods[m.Center].depth != 1 {
			deep++
		}
	}
	return uint64(min(1+3*deep, len(w.updates)-leastWalked+1, 10))
}

// beginAtStart starts a walk at the initial state, with a few users.
func (w *walker) beginAtStart() error {
	g := w.generator
	err := w.rewind(nil)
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

// walk is the strategy that builds a sequence of successful calls.
func (w *walker) walk() (err error) {
	g, from := w.generator, w.pickMilestone()
	n := g.LogUniform(6, 24)
	switch w.newStyle(); {
	case g.WithProbability(8):
		n, err = g.LogUniform(2, 8), w.beginAfterRefusal()
	case from != nil:
		n, err = g.LogUniform(2, 8), w.resume(from)
	case len(w.corpus) > 0 && g.WithProbability(15):
		err = w.beginInCorpus()
	default:
		err = w.beginAtStart()
	}
	g.Callers = append(g.Callers[:0], w.actors...)
	for i := 0; i < n && err == nil; i++ {
		before := w.history
		err = w.advance()
		h := w.history
		if h != before && h.call.target != w.event && w.methods[h.call.target.Center].successes < rareHits {
			n = max(n, i+6) // build on a rare success at once
		}
	}
	if err != nil {
		return err
	}
	return w.finish(generate.Pick(g, []int{0, 0, 0, 0, 1, 3}))
}

// advance takes one step of a walk.
func (w *walker) advance() error {
	g := w.generator
	switch {
	case g.WithProbability(w.waits):
		return w.wait()
	case g.choices[chooseUpgrade] > 0 && g.WithProbability(1):
		if s := g.upgrade(); s.Action != 0 {
			return w.happen(s)
		}
	case g.WithProbability(g.choices[chooseRest]):
		return w.step(sequence.Step{Action: sequence.Rest})
	case w.history != nil && g.WithProbability(15):
		return w.splice()
	case w.history != nil && g.WithProbability(8):
		_, err := w.repeatMoves(nil, nil)
		return err
	}
	if m := w.nextMethod(); m != nil {
		_, err := w.attempt(m, nil, w.depth)
		return err
	}
	return nil
}

// leastWalked is the number of update methods from which the strategy walk runs.
const leastWalked = 3

// walks reports whether the strategy walk runs now. The others have the start of a search to themselves, since they
// find shallow bugs sooner.
func (w *worker) walks() bool {
	return w.saves() && len(w.walker.updates) >= leastWalked && w.Work > 2*stallWork
}
