package fuzzer

import (
	"errors"
	"math/rand/v2"
	"slices"
	"sync/atomic"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/runner"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
)

const (
	// maxEntries bounds a worker's corpus.
	maxEntries = 4096
	// maxPages limits the memory pages of a worker's saved states and its current state together to 512 MiB. The
	// initial state does not count.
	maxPages = 2 * runner.MaxSavedPages
	// maxLength bounds the steps of a sequence. A repeated call counts once.
	maxLength = 50_000
	// maxWarnings limits the distinct warnings that a search reports. It also limits the distinct violations with
	// Options.KeepGoing: a worker stops once it has found this many.
	maxWarnings = 32
)

// worker is one of a search's parallel jobs.
type worker struct {
	*runner.Runner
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
	beforeCall, pinned *runner.State
	// latest is the most recent short sequence of the strategy fresh. The solver sometimes starts from it.
	latest *sequence.Trace
	// seeding is set until the opening sequence and those from the workload and the corpus folder have run.
	seeding bool
	// firstPages is the number of memory pages in the initial state.
	firstPages uint64
	// until is the value of budget.work, the worker's total cost so far, at which the current sequence is cut short.
	until uint64
	// restPaidAt limits how often a step that drains pending calls and timers (Rest) may raise its sequence's cost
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
	warnings []*runner.Counterexample

	// The numbers of steps and of corpus entries, published for the goroutine that reports progress.
	shownSteps, shownEntries atomic.Uint64
}

// finding is a violation, with the number of steps after which its worker found it.
type finding struct {
	*runner.Counterexample
	executed uint64
}

func (s *search) newWorker(index int) (*worker, error) {
	w := &worker{search: s, index: index, coverage: &coverage{seen: map[*canister.Module][]byte{},
		origins: map[*canister.Module][]origin{}, total: &s.coverage}}
	var err error
	if w.Runner, err = s.target.NewRunner(fsm.Config{Engine: s.engine, Observer: w.coverage}); err != nil {
		return nil, err
	}
	w.Bounded, w.firstPages, w.spent = true, w.Pages, make([]uint64, len(strategies))
	w.Wanted, w.Warn, w.Kept, w.Ended = w.isNew, w.noteWarning, w.savedStates, w.sequenceEnded
	w.generator = &generator{valuer: newValuer(w.Runner, rand.New(rand.NewPCG(s.options.Seed, uint64(index))))}
	w.generator.findCallers()
	w.walker = newWalker(w)
	return w, nil
}

func (w *worker) isNew(f *runner.Counterexample) bool {
	return w.Config.IsViolation(f.Problem) &&
		!slices.ContainsFunc(w.found, func(old finding) bool { return old.Key == f.Key })
}

func (w *worker) noteWarning(f *runner.Counterexample) {
	i := slices.IndexFunc(w.warnings, func(old *runner.Counterexample) bool { return old.Key == f.Key })
	switch {
	case w.Config.IsViolation(f.Problem):
	case i < 0 && len(w.warnings) < maxWarnings:
		w.warnings = append(w.warnings, f)
	case i >= 0 && f.Trace.Size() < w.warnings[i].Trace.Size():
		w.warnings[i] = f
	}
}

// done reports whether the worker's search has ended.
func (w *worker) done() bool {
	w.shownSteps.Store(w.Executed)
	return w.Executed >= w.search.stepsOf(w.index) || len(w.found) >= maxWarnings ||
		len(w.found) > 0 && !w.search.options.KeepGoing
}

func (w *worker) sequenceEnded() bool {
	return w.done() || w.Work > w.until || w.Pages > w.firstPages+maxPages || w.Trace.Len() >= maxLength
}

// run searches until the worker is done. Errors are failures of the host.
func (w *worker) run(seeds [][]sequence.Step) error {
	w.seeding = true
	err := w.runSequence(1<<62, w.opening)
	for i := 0; i < len(seeds) && err == nil && !w.done(); i++ {
		err = w.runSequence(seedWork, func() error { return w.replaySeed(seeds[i]) })
	}
	w.seeding = false
	for idle := 0; err == nil && !w.done() && idle < 1000; {
		before, executed := w.Work, w.Executed
		i := w.nextStrategy()
		err = w.runSequence(strategies[i].work(w.Work), func() error { return strategies[i].run(w) })
		w.charge(i, w.Work-before)
		if idle++; w.Executed > executed {
			idle = 0
		}
	}
	return err
}

// runSequence calls run to generate and apply one sequence, which is cut short once its cost exceeds work, in units of
// fuel (see budget). If it ends in a violation, runSequence records that and returns nil.
func (w *worker) runSequence(work uint64, run func() error) error {
	w.until, w.RetryFullFuel, w.pinned = w.Work+work, false, nil
	err := run()
	if f, failed := errors.AsType[*runner.Counterexample](err); failed {
		w.found = append(w.found, finding{f, w.Executed})
		w.search.found(w, f)
	} else if err != nil && err != runner.ErrCutShort {
		return err
	}
	if w.Pages > w.firstPages+runner.MaxSavedPages+runner.LeastCollect {
		return w.shed()
	}
	return nil
}

// step applies s, and adds the sequence so far to the corpus if s reached new coverage. It skips steps that are not
// applicable.
func (w *worker) step(s sequence.Step) error {
	if s.Action == sequence.Call && w.saves() {
		w.beforeCall = new(w.Save())
	}
	if s.Action == sequence.Rest && w.Work >= w.restPaidAt {
		before := w.Work
		w.until = max(w.until, w.Work+restWork)
		defer func() { w.restPaidAt = w.Work + runner.CreditShare*(max(w.Work-before, shortWork)-shortWork) }()
	}
	w.coverage.novelty = nothingNew
	switch err := w.Apply(s); {
	case err == runner.ErrSkipped:
		return nil
	case err != nil || w.coverage.novelty == nothingNew:
		return err
	}
	e := &entry{trace: w.Trace, novelty: w.coverage.novelty, seeded: w.seeding}
	if w.saves() {
		e.after, e.beforeCall = new(w.Save()), w.beforeCall
	}
	if len(w.corpus) < maxEntries {
		w.corpus = append(w.corpus, e)
	} else {
		old := &w.corpus[w.generator.IntN(maxEntries)]
		(*old).after, (*old).beforeCall, *old = nil, nil, e
	}
	if e.novelty == newEdge {
		w.lastEdge, w.unsolved = w.Work, append(w.unsolved[max(0, len(w.unsolved)-maxEntries):], e)
	}
	w.shownEntries.Store(uint64(len(w.corpus)))
	return nil
}

func (w *worker) saves() bool { return len(w.search.options.Without) == 0 }

func (w *worker) steps(steps []sequence.Step) error {
	for _, s := range steps {
		if err := w.step(s); err != nil {
			return err
		}
	}
	return nil
}

// goTo puts the machine into the state that follows the steps of t. It restores saved, a copy of that state, or replays
// t from the initial state if saved is nil.
func (w *worker) goTo(t *sequence.Trace, saved *runner.State) error {
	if w.beforeCall = nil; saved != nil {
		return w.Restore(saved)
	}
	if err := w.Restore(&w.First); err != nil {
		return err
	}
	return w.steps(t.Steps())
}

func (w *worker) savedStates() []fsm.SavedState {
	states := append([]*runner.State{w.beforeCall, w.pinned}, w.walker.nested...)
	for _, e := range w.corpus {
		states = append(states, e.after, e.beforeCall)
	}
	for m := range w.walker.milestones.each {
		states = append(states, m.state)
	}
	var saved []fsm.SavedState
	for _, s := range slices.Compact(states) {
		if s != nil {
			saved = append(saved, s.Machine)
		}
	}
	return saved
}

// shed discards the saved states of the longest sequences until the rest fit into MaxSavedPages.
func (w *worker) shed() error {
	w.pinned = nil
	if err := w.goTo(nil, &w.First); err != nil {
		return err
	}
	saved := slices.DeleteFunc(slices.Clone(w.corpus), func(e *entry) bool { return e.after == nil })
	slices.SortStableFunc(saved, func(a, b *entry) int { return a.trace.Size() - b.trace.Size() })
	for w.Collect(); w.Pages > w.firstPages+runner.MaxSavedPages && len(saved) > 0; w.Collect() {
		keep := len(saved) * 3 / 4
		for _, e := range saved[keep:] {
			e.after, e.beforeCall = nil, nil
		}
		w.walker.milestones.discard(saved[keep].trace.Size())
		saved = saved[:keep]
	}
	if w.Pages > w.firstPages+runner.MaxSavedPages {
		w.walker.milestones.discard(0)
		w.Collect()
	}
	return nil
}

// opening runs a worker's first sequence: it checks the initial state, drains all pending calls and timers, and
// upgrades each canister once.
func (w *worker) opening() error {
	if err := w.Begin(); err != nil {
		return err
	}
	if err := w.step(sequence.Step{Action: sequence.Rest}); err != nil {
		return err
	}
	return w.upgradeAll()
}

// replaySeed applies a sequence from the corpus folder or the workload, omitting disabled faults.
func (w *worker) replaySeed(steps []sequence.Step) error {
	if err := w.goTo(nil, &w.First); err != nil {
		return err
	}
	steps = slices.DeleteFunc(slices.Clone(steps), func(s sequence.Step) (off bool) {
		sequence.FaultsOf(&s, func(f sequence.Fault) { off = off || w.Config.Off.Has(f) })
		return off
	})
	return w.steps(append(steps, sequence.Step{Action: sequence.Rest}))
}

// methodOf returns the method that a call would reach now, or nil.
func (w *worker) methodOf(s *sequence.Step) *runner.Method {
	if release := w.ReleaseOf(w.Named(s.Canister)); release != nil {
		return release.ByName[s.Method]
	}
	return nil
}
