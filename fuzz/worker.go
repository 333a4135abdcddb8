package fuzz

import (
	"errors"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

const (
	// maxCorpusEntries limits a worker's corpus.
	maxCorpusEntries = 4096
	// maxPages limits the memory pages of a worker's saved states and its current state together to 512 MiB. The
	// initial state does not count.
	maxPages = 2 * runner.MaxSavedPages
	// maxLength bounds the steps of a sequence. A repeated call counts once.
	maxLength = 50_000
	// maxFindings limits the distinct warnings that a search reports. It also limits the distinct violations with
	// Options.KeepGoing: a worker stops once it has found this many.
	maxFindings = 32
)

// worker is one of a search's parallel jobs. It runs the fuzzing loop on a state machine of its own, with its own
// corpus and coverage. Its budgets are in work: a deterministic estimate of CPU time, whose total so far is
// Runner.Work.
type worker struct {
	*runner.Runner
	generator    *stepGenerator
	coverage     *coverage
	userCoverage *userCoverage
	search       *search
	index        int

	strategies []*scheduledStrategy
	// walker is one of the strategies. Its milestones hold saved states, as the corpus does.
	walker     *walker
	mixer      mixer
	bursts     *bursts
	twins      *twinScheduler
	translator *jsonTranslator

	corpus []*corpusEntry
	// latestEntry is the entry that was added last. In a full corpus, it may be at any index.
	latestEntry *corpusEntry
	// resumePoints has the saved states at which the strategy typedCalls resumes.
	resumePoints resumePoints
	// onNewEdge holds the functions that are called with each entry that has reached a new edge.
	onNewEdge []func(*corpusEntry)
	// beforeCall is the saved state before the current sequence's last call.
	beforeCall *runner.State
	// pinned is a saved state to which the current strategy returns repeatedly.
	pinned *runner.State
	// held holds further saved states that the current strategy still needs (see hold).
	held []*runner.State
	// latestFresh is the most recent short sequence of the strategy fresh. The solver sometimes starts from it.
	latestFresh *sequence.Trace
	// seeding is set until the opening sequence and those from the workload and the corpus folder have run.
	seeding bool
	// seedsAreUnsaved is set while seeds run that are in no file yet, so that saveCorpus does not omit their entries.
	seedsAreUnsaved bool
	// base is the state in which sequences start: the state after the workload, or else the initial state.
	base *runner.State
	// withoutWorkload is set while a sequence runs without the workload. Such a sequence may not enter the corpus.
	withoutWorkload bool
	// basePages is the number of memory pages in base.
	basePages uint64
	// workDeadline is the value of Work at which the current sequence is cut short.
	workDeadline uint64
	// nextLongRestAt is the value of Work from which a Rest step, which drains pending calls and timers, may again get
	// restWork. It keeps an application whose calls or timers never end from dominating the search.
	nextLongRestAt uint64
	// workAtLastEdge is the value that Work had when the worker last covered a new edge.
	workAtLastEdge uint64

	// found holds the first example of each distinct violation.
	found []finding
	// warnings holds the shortest example of each distinct warning.
	warnings []*runner.Counterexample
	suspects nilSuspects
	// failedFiles maps each violation that judgeCorpus has found to its file.
	failedFiles map[*runner.Counterexample]*corpusFile

	// These publish the numbers of steps and of corpus entries for the goroutine that reports progress.
	shownSteps, shownEntries atomic.Uint64
}

// finding is a violation, with the number of steps after which its worker found it.
type finding struct {
	*runner.Counterexample
	executed uint64
}

func (s *search) newWorker(index int) (*worker, error) {
	w := &worker{search: s, index: index, coverage: &coverage{seen: map[*canister.Module][]byte{},
		origins: map[*canister.Module][]edgeOrigin{}, total: &s.coverage}}
	w.userCoverage = &userCoverage{all: w.coverage, modules: map[*canister.Module]*userEdges{}}
	var err error
	if w.Runner, err = w.newRunner(fsm.Config{Engine: s.engine, Observer: w.userCoverage}); err != nil {
		return nil, err
	}
	w.base = &w.First
	w.failedFiles = map[*runner.Counterexample]*corpusFile{}
	w.resumePoints.byPath = map[uint64]*pathStates{}
	w.basePages = w.Pages

	w.Bounded = true
	w.SkipsRefused = s.skipsRefused()
	w.Wanted = w.isNew
	w.Warn = w.noteWarning
	w.LiveStates = w.savedStates
	w.Ended = w.sequenceEnded
	w.Stats.LastPath = w.userCoverage.lastPath

	w.generator = &stepGenerator{valueGenerator: newValueGenerator(w.Runner,
		rand.New(rand.NewPCG(s.options.Seed, uint64(index))))}
	w.generator.findCallers()
	w.walker = newWalker(w)
	w.strategies = newStrategies(w)
	w.bursts = newBursts(w)
	w.twins = s.newTwins(w)
	w.translator = newTranslator(w)
	return w, nil
}

// isNew reports whether f is a violation that the worker has not found before.
func (w *worker) isNew(f *runner.Counterexample) bool {
	return w.IsViolation(f) && !w.hasFound(f.Key)
}

func (w *worker) hasFound(k runner.Key) bool {
	return slices.ContainsFunc(w.found, func(old finding) bool { return old.Key == k })
}

// noteWarning keeps f if it is the first or the shortest example of its warning.
func (w *worker) noteWarning(f *runner.Counterexample) {
	if f.FollowsGeneratedNil && !w.IsViolation(f) {
		w.suspects.add(f)
	}

	i := slices.IndexFunc(w.warnings, func(old *runner.Counterexample) bool { return old.Key == f.Key })
	switch {
	case w.IsViolation(f):
	case i < 0 && len(w.warnings) < maxFindings:
		w.warnings = append(w.warnings, f)
	case i >= 0 && f.Trace.Size() < w.warnings[i].Trace.Size():
		w.warnings[i] = f
	}
}

// done reports whether the worker's search has ended.
func (w *worker) done() bool {
	w.shownSteps.Store(w.countedSteps())
	return w.Executed >= w.search.stepLimitOf(w) || w.foundEnough()
}

// foundEnough reports whether the worker's violations end its search.
func (w *worker) foundEnough() bool {
	return len(w.found) >= maxFindings || (len(w.found) > 0 && !w.search.options.KeepGoing)
}

// sequenceEnded reports whether the current sequence must be cut short.
func (w *worker) sequenceEnded() bool {
	return w.done() || w.Work > w.workDeadline || w.Pages > w.basePages+maxPages || w.Trace.Len() >= maxLength
}

// maxIdle is the number of sequences in a row without a step after which a worker gives up.
const maxIdle = 1000

// run runs the seeds, and then one sequence after another until the worker is done. Errors are failures of the host.
func (w *worker) run(seeds [][]sequence.Step) error {
	err := w.runSeeds(seeds)

	// Options.Steps counts only steps that apply, so it would never end a search in which none does.
	for idle := 0; err == nil && !w.done() && idle < maxIdle; {
		s := w.nextStrategy()
		if s == nil {
			break
		}

		work, executed := w.Work, w.Executed
		err = w.runSequence(s.workLimit(w.Work), func() error { return w.translator.explore(s) })
		w.charge(s, w.Work-work)

		// Techniques that are not strategies get their turn after each sequence.
		if err == nil {
			err = w.repeatWithoutNil()
		}
		if err == nil {
			err = w.twins.afterSequence()
		}
		if err == nil {
			err = w.bursts.afterSequence(w.Work - work)
		}
		if err == nil {
			err = w.translator.afterSequence()
		}

		idle++
		if w.Executed > executed {
			idle = 0
		}
	}
	return err
}

// runSequence calls run to generate and apply one sequence, which is cut short once it has taken the given work. If the
// sequence ends in a violation, runSequence records the violation and returns nil.
func (w *worker) runSequence(work uint64, run func() error) error {
	w.workDeadline = w.Work + work
	w.RetryFullFuel = false
	w.pinned = nil

	err := run()
	if f, failed := errors.AsType[*runner.Counterexample](err); failed {
		if f, err = w.WithoutInvalidEntries(w.search.engine, f); err != nil {
			return err
		}
		if f != nil {
			w.found = append(w.found, finding{f, w.Executed})
			w.search.found(w, f)
		}
	} else if err != nil && err != runner.ErrCutShort {
		return err
	}

	// Up to MinCollectPages of the pages may be garbage that the runner has not freed yet.
	if w.Pages > w.basePages+runner.MaxSavedPages+runner.MinCollectPages {
		return w.evictStates()
	}
	return nil
}

// step applies s, and adds the sequence so far to the corpus if s reached new coverage. It skips steps that are not
// applicable.
func (w *worker) step(s sequence.Step) error {
	// Such a wait would end the sequence, and a long one may have built a state that is still to be tested.
	if s.Action == sequence.Wait && !w.CanWait(time.Duration(s.Number)) {
		return nil
	}

	// The strategies that change an entry's last call resume from here.
	if s.Action == sequence.Call && w.savesStates() {
		w.beforeCall = new(w.Save())
	}

	// Telling calls that never end from slow ones takes more work than a sequence has, so a rest gets extra work. The
	// worker must then spend a multiple of the excess elsewhere before another rest gets any.
	if s.Action == sequence.Rest && w.Work >= w.nextLongRestAt {
		before := w.Work
		w.workDeadline = max(w.workDeadline, w.Work+restWork)
		defer func() {
			excess := max(w.Work-before, shortWork) - shortWork
			w.nextLongRestAt = w.Work + runner.CreditShare*excess
		}()
	}

	w.coverage.novelty = nothingNew
	w.userCoverage.reset()
	err := w.translator.apply(s)
	if err == runner.ErrSkipped {
		return nil
	}
	if err == nil && w.coverage.novelty != nothingNew {
		w.addEntry(w.coverage.novelty, w.userCoverage.novelty)
	}
	return err
}

// savesStates reports whether the worker saves states for its strategies. A nativeWorker runs no strategy.
func (w *worker) savesStates() bool { return w.search.options.savesStates() && !w.isNativeWorker() }

func (w *worker) steps(steps []sequence.Step) error {
	for _, s := range steps {
		if err := w.step(s); err != nil {
			return err
		}
	}
	return nil
}

// goTo puts the machine into the state that follows the steps of t. It restores saved, a copy of that state, or replays
// t from w.base if saved is nil.
func (w *worker) goTo(t *sequence.Trace, saved *runner.State) error {
	if w.beforeCall = nil; saved != nil {
		return w.Restore(saved)
	}
	if err := w.Restore(w.base); err != nil {
		return err
	}
	return w.steps(t.Since(w.base.Trace.Len()))
}

// hold keeps the pages of a saved state until release is called. Holds are released in reverse order.
func (w *worker) hold(s *runner.State) (release func()) {
	w.held = append(w.held, s)
	return func() { w.held = w.held[:len(w.held)-1] }
}

// savedStates returns the saved states that are still needed. The runner frees the pages of all others.
func (w *worker) savedStates() []fsm.SavedState {
	states := append([]*runner.State{w.base, w.beforeCall, w.pinned}, w.held...)
	for _, e := range w.corpus {
		states = append(states, e.after, e.beforeCall)
	}
	for m := range w.walker.milestones.each {
		states = append(states, m.state)
	}
	states = w.resumePoints.appendStates(states)

	var saved []fsm.SavedState
	for _, s := range slices.Compact(states) {
		if s != nil {
			saved = append(saved, s.Machine)
		}
	}
	return saved
}

// evictStates discards the saved states of the longest sequences until the rest fit into MaxSavedPages.
func (w *worker) evictStates() error {
	w.pinned = nil
	w.resumePoints.discard()
	if err := w.goTo(nil, w.base); err != nil {
		return err
	}

	// States share pages, so only a collection shows how much an eviction has freed.
	saved := slices.DeleteFunc(slices.Clone(w.corpus), func(e *corpusEntry) bool { return e.after == nil })
	slices.SortStableFunc(saved, func(a, b *corpusEntry) int { return a.trace.Size() - b.trace.Size() })
	for w.Collect(); w.Pages > w.basePages+runner.MaxSavedPages && len(saved) > 0; w.Collect() {
		keep := len(saved) * 3 / 4
		for _, e := range saved[keep:] {
			e.after, e.beforeCall = nil, nil
		}
		w.walker.milestones.discard(saved[keep].trace.Size())
		saved = saved[:keep]
	}
	if w.Pages > w.basePages+runner.MaxSavedPages {
		w.walker.milestones.discard(0)
		w.Collect()
	}
	return nil
}

// runOpening runs a worker's first sequence: it checks the initial state, drains all pending calls and timers, and
// upgrades each canister once.
func (w *worker) runOpening() error {
	if err := w.Begin(); err != nil {
		return err
	}
	if err := w.step(sequence.Step{Action: sequence.Rest}); err != nil {
		return err
	}
	return w.upgradeAll()
}

// methodOf returns the method that a call would reach now, or nil.
func (w *worker) methodOf(s *sequence.Step) *runner.Method {
	if release := w.ReleaseOf(w.Named(s.Canister)); release != nil {
		return release.ByName[s.Method]
	}
	return nil
}
