package fuzzer

import (
	"errors"
	"math/rand/v2"
	"slices"
	"sync/atomic"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
)

// entry is a sequence in the corpus. Its last step reached new coverage.
type entry struct {
	trace *trace
	// after is the saved state after the sequence, and beforeCall the one before its last call. Both are nil if the
	// states were not saved, or were discarded to free memory.
	after, beforeCall *state
	novelty           novelty
	picks             int
	seeded            bool // the sequence came from the corpus folder or the other seeds, and is not saved again
}

const (
	// maxEntries bounds a worker's corpus.
	maxEntries = 4096
	// maxPages limits the memory pages of a worker's saved states and its current state together to 512 MiB. The
	// initial state does not count.
	maxPages = 2 * maxSavedPages
	// maxLength bounds the steps of a sequence. A repeated call counts once.
	maxLength = 50_000
	// maxWarnings limits the distinct warnings that a search reports. It also limits the distinct violations with
	// Options.KeepGoing: a worker stops once it has found this many.
	maxWarnings = 32
)

// worker is one of a search's parallel jobs.
type worker struct {
	*runner
	generator *generator
	coverage  *coverage
	search    *search
	index     int

	corpus []*entry
	// unsolved are the corpus entries that reached new edges and that the solver has not tried yet.
	unsolved []*entry
	solver   solver
	walker   *walker
	// beforeCall is the saved state before the current sequence's last call. pinned is a saved state that the current
	// strategy returns to repeatedly.
	beforeCall, pinned *state
	// latest is the most recent short sequence of the strategy fresh. The solver sometimes starts from it.
	latest *trace
	// seeding is set until the opening sequence and those from the workload and the corpus folder have run.
	seeding bool
	// firstPages is the number of memory pages in the initial state.
	firstPages uint64
	// until is the value of budget.work, the worker's total cost so far, at which the current sequence is cut short.
	until uint64
	// restPaidAt limits how often a step that drains pending calls and timers (actRest) may raise its sequence's cost
	// limit by restWork: not before budget.work has reached this value. It keeps an application whose calls or timers
	// never end from dominating the search.
	restPaidAt uint64
	// lastEdge is the value of budget.work, the worker's total cost so far, when it last covered a new control-flow
	// edge.
	lastEdge uint64
	// spent holds, for each strategy, the cost of its sequences so far divided by its share. The strategy with the
	// lowest value runs next.
	spent []uint64

	// found holds the first example of each distinct violation, and warnings the shortest example of each distinct
	// warning.
	found    []finding
	warnings []*failure

	// The numbers of steps and of corpus entries, published for the goroutine that reports progress.
	shownSteps, shownEntries atomic.Uint64
}

// finding is a violation, with the number of steps after which its worker found it.
type finding struct {
	*failure
	executed uint64
}

func (s *search) newWorker(index int) (*worker, error) {
	w := &worker{search: s, index: index, coverage: &coverage{seen: map[*canister.Module][]byte{},
		origins: map[*canister.Module][]origin{}, total: &s.coverage}}
	var err error
	if w.runner, err = s.target.newRunner(fsm.Config{Engine: s.engine, Observer: w.coverage}); err != nil {
		return nil, err
	}
	w.bounded, w.firstPages, w.spent = true, w.pages, make([]uint64, len(strategies))
	w.wanted, w.warn, w.kept, w.ended = w.isNew, w.noteWarning, w.savedStates, w.sequenceEnded
	w.generator = &generator{valuer: newValuer(w.runner, rand.New(rand.NewPCG(s.options.Seed, uint64(index))))}
	w.generator.findCallers()
	w.walker = newWalker(w)
	return w, nil
}

func (w *worker) isNew(f *failure) bool {
	return w.cfg.isViolation(f.problem) &&
		!slices.ContainsFunc(w.found, func(old finding) bool { return old.key == f.key })
}

func (w *worker) noteWarning(f *failure) {
	i := slices.IndexFunc(w.warnings, func(old *failure) bool { return old.key == f.key })
	switch {
	case w.cfg.isViolation(f.problem):
	case i < 0 && len(w.warnings) < maxWarnings:
		w.warnings = append(w.warnings, f)
	case i >= 0 && f.trace.size() < w.warnings[i].trace.size():
		w.warnings[i] = f
	}
}

// done reports whether the worker's search has ended.
func (w *worker) done() bool {
	w.shownSteps.Store(w.executed)
	return w.executed >= w.search.stepsOf(w.index) || len(w.found) >= maxWarnings ||
		len(w.found) > 0 && !w.search.options.KeepGoing
}

func (w *worker) sequenceEnded() bool {
	return w.done() || w.work > w.until || w.pages > w.firstPages+maxPages || w.trace.len() >= maxLength
}

// run searches until the worker is done. Errors are failures of the host.
func (w *worker) run(seeds [][]step) error {
	w.seeding = true
	err := w.runSequence(1<<62, w.opening)
	for i := 0; i < len(seeds) && err == nil && !w.done(); i++ {
		err = w.runSequence(seedWork, func() error { return w.replaySeed(seeds[i]) })
	}
	w.seeding = false
	for idle := 0; err == nil && !w.done() && idle < 1000; {
		before, executed := w.work, w.executed
		i := w.nextStrategy()
		err = w.runSequence(strategies[i].work(w.work), func() error { return strategies[i].run(w) })
		w.charge(i, w.work-before)
		if idle++; w.executed > executed {
			idle = 0
		}
	}
	return err
}

// runSequence calls run to generate and apply one sequence, which is cut short once its cost exceeds work, in units of
// fuel (see budget). If it ends in a violation, runSequence records that and returns nil.
func (w *worker) runSequence(work uint64, run func() error) error {
	w.until, w.retryFullFuel, w.pinned = w.work+work, false, nil
	err := run()
	if f, failed := errors.AsType[*failure](err); failed {
		w.found = append(w.found, finding{f, w.executed})
		w.search.found(w, f)
	} else if err != nil && err != errCutShort {
		return err
	}
	if w.pages > w.firstPages+maxSavedPages+leastCollect {
		return w.shed()
	}
	return nil
}

// step applies s, and adds the sequence so far to the corpus if s reached new coverage. It skips steps that are not
// applicable.
func (w *worker) step(s step) error {
	if s.action == actCall && w.saves() {
		w.beforeCall = new(w.save())
	}
	if s.action == actRest && w.work >= w.restPaidAt {
		before := w.work
		w.until = max(w.until, w.work+restWork)
		defer func() { w.restPaidAt = w.work + creditShare*(max(w.work-before, shortWork)-shortWork) }()
	}
	w.coverage.novelty = nothingNew
	switch err := w.apply(s); {
	case err == errSkipped:
		return nil
	case err != nil || w.coverage.novelty == nothingNew:
		return err
	}
	e := &entry{trace: w.trace, novelty: w.coverage.novelty, seeded: w.seeding}
	if w.saves() {
		e.after, e.beforeCall = new(w.save()), w.beforeCall
	}
	if len(w.corpus) < maxEntries {
		w.corpus = append(w.corpus, e)
	} else {
		old := &w.corpus[w.generator.IntN(maxEntries)]
		(*old).after, (*old).beforeCall, *old = nil, nil, e
	}
	if e.novelty == newEdge {
		w.lastEdge, w.unsolved = w.work, append(w.unsolved[max(0, len(w.unsolved)-maxEntries):], e)
	}
	w.shownEntries.Store(uint64(len(w.corpus)))
	return nil
}

func (w *worker) saves() bool { return len(w.search.options.Without) == 0 }

func (w *worker) steps(steps []step) error {
	for _, s := range steps {
		if err := w.step(s); err != nil {
			return err
		}
	}
	return nil
}

// goTo puts the machine into the state that follows the steps of t. It restores saved, a copy of that state, or replays
// t from the initial state if saved is nil.
func (w *worker) goTo(t *trace, saved *state) error {
	if w.beforeCall = nil; saved != nil {
		return w.restore(saved)
	}
	if err := w.restore(&w.first); err != nil {
		return err
	}
	return w.steps(t.steps())
}

func (w *worker) savedStates() []fsm.SavedState {
	states := append([]*state{w.beforeCall, w.pinned}, w.walker.nested...)
	for _, e := range w.corpus {
		states = append(states, e.after, e.beforeCall)
	}
	for m := range w.walker.milestones.each {
		states = append(states, m.state)
	}
	var saved []fsm.SavedState
	for _, s := range slices.Compact(states) {
		if s != nil {
			saved = append(saved, s.machine)
		}
	}
	return saved
}

// shed discards the saved states of the longest sequences until the rest fit into maxSavedPages.
func (w *worker) shed() error {
	w.pinned = nil
	if err := w.goTo(nil, &w.first); err != nil {
		return err
	}
	saved := slices.DeleteFunc(slices.Clone(w.corpus), func(e *entry) bool { return e.after == nil })
	slices.SortStableFunc(saved, func(a, b *entry) int { return a.trace.size() - b.trace.size() })
	for w.collect(); w.pages > w.firstPages+maxSavedPages && len(saved) > 0; w.collect() {
		keep := len(saved) * 3 / 4
		for _, e := range saved[keep:] {
			e.after, e.beforeCall = nil, nil
		}
		w.walker.milestones.discard(saved[keep].trace.size())
		saved = saved[:keep]
	}
	if w.pages > w.firstPages+maxSavedPages {
		w.walker.milestones.discard(0)
		w.collect()
	}
	return nil
}
