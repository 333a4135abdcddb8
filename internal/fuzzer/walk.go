package fuzzer

import (
	"math"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/generate"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/runner"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/value"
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

// style holds the random choices that apply to a whole walk (see profile).
type style struct {
	// unit is the order of magnitude of amounts.
	unit int64
	// integerPriors holds the priors of the options of a slot for an integer.
	integerPriors []float64
	// tries is the number of failures in a row at which an attempt ends.
	tries int
	// depth is how deeply remedies nest.
	depth int
	// The percentages of: steps that are waits; reused integers that are changed; successful calls that are pushed to a
	// limit; calls that stay outstanding while the next one is made; and failed attempts whose last try is not undone.
	waits, inexact, extremes, overlaps, keptFailures int
	// copies is the percentage of new calls that follow an example.
	copies int
	// delays allows waits that make a failed call succeed.
	delays bool
}

// maxLookups limits walker.queries.
const maxLookups = 24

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

func hasInteger(t *candid.Type, depth int) bool {
	if t = t.Resolved(); depth > generate.MaxDepth || value.ClassOf(t) == value.Blob {
		return false
	}
	return t.Kind.IsInteger() || t.Elem != nil && hasInteger(t.Elem, depth+1) ||
		slices.ContainsFunc(t.Fields, func(f candid.Field) bool { return hasInteger(f.Type, depth+1) })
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

// newStyle makes the random choices for the next walk.
func (w *walker) newStyle() {
	g := w.generator
	v := g.valuer
	g.newProfile(0)
	if g.full = 0; g.WithProbability(70) {
		g.rejects, g.timeouts, g.traps = 0, 0, 0
	}
	w.style = style{unit: int64(math.Pow10(g.IntN(11))), integerPriors: w.integerPriors[:0],
		tries: generate.Pick(v, []int{3, 5, 8}), depth: generate.Pick(v, []int{0, 1, 1, 1, 2}),
		waits: g.sometimes(sequence.FaultTime, 0, 4, 10, 20), inexact: generate.Pick(v, []int{0, 25, 50}),
		extremes: generate.Pick(v, []int{0, 0, 10, 40, 100}), copies: generate.Pick(v, []int{20, 60, 90}),
		overlaps: generate.Pick(v, []int{0, 0, 50}), keptFailures: generate.Pick(v, []int{0, 0, 0, 30}),
		delays: g.sometimes(sequence.FaultTime, 0, 1, 1, 1, 1) == 1}
	if len(g.amounts) > 0 && g.WithProbability(60) {
		w.unit = max(generate.Pick(v, g.amounts), generate.Pick(v, g.amounts))
	}
	for _, prior := range integerPriors {
		w.integerPriors = append(w.integerPriors, prior*generate.Pick(v, []float64{0.2, 1, 1, 3}))
	}
	lookups := generate.Pick(v, []float64{1, 5, 20})
	if g.WithProbability(20) { // mostly whole balances
		lookups, w.inexact = 60, 0
	}
	for range w.queries {
		w.integerPriors = append(w.integerPriors, lookups/float64(len(w.queries)))
	}
	percent := generate.Pick(v, []int{100, 80, 60})
	for i := range w.methods {
		m := &w.methods[i]
		if m.weight, m.failures = 0.01, 0; g.WithProbability(percent) {
			m.weight = generate.Pick(v, []float64{1, 1, 3})
		}
	}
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

// beginInCorpus starts a walk with the calls and waits of one of the latest sequences that reached new code, which may
// be another strategy's.
func (w *walker) beginInCorpus() error {
	e, skip := w.corpus[0], w.generator.LogUniform(1, 16)
	for i := len(w.corpus) - 1; i >= 0 && skip > 0; i-- {
		if c := w.corpus[i]; c.novelty == newEdge && c.trace.Size() <= maxResumeLength {
			e, skip = c, skip-1
		}
	}
	w.actors = [][]byte{w.Users[0].Principal, w.Users[1].Principal}
	for t := e.trace; t != nil && len(w.actors) < 5; t = t.Before {
		if t.Action == sequence.Call {
			w.actors = append(w.actors, t.Caller)
		}
	}
	err := w.rewind(nil)
	for _, s := range e.trace.Steps() {
		s.Label = 0
		switch m := w.methodOf(&s); {
		case err != nil || s.Times > 0:
		case s.Action == sequence.Wait || s.Action == sequence.Upgrade:
			err = w.happen(s)
		case s.Action == sequence.Call && m != nil && !m.Query:
			_, err = w.play(&draft{Step: s, target: m})
		}
	}
	return err
}

// beginAfterRefusal starts a walk with a refused call that is not undone. A change that the call has left behind may
// show only in later calls, so the walk often repeats its history with the greatest amounts.
func (w *walker) beginAfterRefusal() error {
	m := w.weightedMilestone(w.milestones.byKind[kindOutcome], func(m *milestone) float64 {
		if !m.failed || m.call == nil {
			return 0
		}
		return m.score * m.score / math.Sqrt(float64(20+m.hits))
	})
	if m == nil {
		return w.beginAtStart()
	}
	w.actors = m.actors
	w.generator.Callers = append(w.generator.Callers[:0], w.actors...)
	if !m.short {
		if err := w.shorten(m); err != nil {
			return err
		}
	}
	moves := m.history.moves()
	w.history = m.history
	err := w.goTo(m.state.Trace, m.state)
	if err == nil {
		err = w.happen(m.call.Step)
	}
	if err != nil || len(moves) == 0 || w.generator.WithProbability(40) {
		return err
	}
	r := w.newReplay()
	r.greedy, r.repairs = true, 100
	return r.run(moves[len(moves)-w.generator.LogUniform(1, min(len(moves), 5)):])
}

// pickMilestone returns the milestone at which the next walk starts, or nil.
func (w *walker) pickMilestone() *milestone {
	g := w.generator
	if blocked := w.blocked(); blocked != nil && g.WithProbability(4+1000/(50+blocked.picks)) {
		return blocked
	}
	kind := g.Weighted([]int{kindOutcome: 15, kindPair: 35, kindPeak: 5, kindPath: 28, kindGap: 12, milestoneKinds: 5})
	if kind == int(kindGap) && len(w.milestones.byKind[kind]) == 0 {
		kind = int(kindPath)
	}
	if kind == int(milestoneKinds) {
		return nil
	}
	return w.rare(w.milestones.byKind[kind])
}

// shorteningShare limits the work for shortening histories to this fraction of all work.
const shorteningShare = 8

// resume starts a walk at the milestone m, or after a rework of its history.
func (w *walker) resume(m *milestone) (err error) {
	g := w.generator
	m.picks++
	if w.actors = m.actors; !m.short && w.shortening < w.Work/shorteningShare {
		if err := w.shorten(m); err != nil {
			return err
		}
	}
	if len(w.actors) < 5 && g.WithProbability(25) {
		w.actors = append(slices.Clip(w.actors), generate.Pick(g, w.Users[:4]).Principal)
	}
	g.Callers = append(g.Callers[:0], w.actors...)
	if m.history != nil && g.WithProbability(50) {
		err = w.rework(m.history)
	} else {
		w.history, err = m.history, w.goTo(m.state.Trace, m.state)
	}
	if err != nil {
		return err
	}
	return w.pursue(m)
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

// pursue begins a walk from the milestone m. After an error, it tries to get that call past it. After a peak or a gap,
// it may search chains, since an amount that is used again may raise the peak.
func (w *walker) pursue(m *milestone) error {
	if !m.failed {
		if m.peak > 0 && w.generator.WithProbability(60) {
			return w.chains(m)
		}
		return nil
	}
	if m.call == nil || w.Paused(m.call.target.Center) {
		return nil
	}
	if m.picks%25 == 0 {
		m.peak = 0 // the closest state may be a dead end
	}
	w.resumed, w.insists = m.call, m.method.successes == 0
	defer func() { w.insists = false }()
	_, err := w.attempt(m.call.target, nil, 2)
	return err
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

// wait lets time pass.
func (w *walker) wait() error {
	g := w.generator
	if g.WithProbability(15) {
		return w.happen(g.wait())
	}
	return w.happen(g.relevantWait())
}

// maxSettle limits the deliveries after one call of a walk.
const maxSettle = 64

// settle makes up to n deliveries, with the profile's faults.
func (w *walker) settle(n int) error {
	for range n {
		s := w.generator.delivery()
		if s.Action == 0 {
			break
		}
		if err := w.step(s); err != nil {
			return err
		}
	}
	return nil
}
