package fuzz

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/internal/shrink"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/fuzz/twin"
)

// The phases that a Listener can recognize. The names of the others are only text for the user, and may have a count.
const (
	PhaseCompiling  = "compiling"
	PhaseRecording  = "recording the unit tests"
	PhaseSearching  = "searching"
	PhaseConfirming = shrink.PhaseConfirming
)

// Listener holds callbacks that report a search's progress. They are called one at a time, must be quick, and may be
// nil.
type Listener struct {
	// Phase names what the search does next, such as PhaseCompiling. "" means that it goes on searching.
	Phase func(string)
	// Progress is called a few times a second while the workers search.
	Progress func(runner.Progress)
	// Found is called as soon as a violation or a field difference is found, before it is shrunk.
	Found func(*runner.Failure)
	// Logs is called for each raft.FSM once the workers have ended, with the logs that they have applied. If a second
	// search follows (see refused.go), Logs is called again, and the later logs count.
	Logs func(name string, logs []Log)
}

// search holds the state of one call to Search: the parallel workers, and what they have found.
type search struct {
	target *runner.Target
	// programs are the Go packages of which twins can be compared.
	programs []*twin.Program
	options  Options
	listener Listener
	engine   *canister.Engine
	coverage totalCoverage
	workers  []*worker
	// files are the files of the corpus folder.
	files  []*corpusFile
	native *nativePhase
	// began is the start of the search's clock. excludeTimeSince moves it forward.
	began time.Time
	// recordings has the recorded logs of each raft.FSM whose entries the search chooses.
	recordings []*recording
	// firstSearch is nil except in a second search (see refused.go).
	firstSearch *firstFindings
	// unshrunk maps each violation of the result to its counterexample as it was found.
	unshrunk map[*runner.Failure]*runner.Counterexample
	// added has the paths of the files that the search has added to the corpus folder.
	added []string
	// runningLogs counts the workers that are running a recorded log.
	runningLogs atomic.Int32
	// pause is write-locked during a turn of the native phase, which blocks the workers in stepLimitOf.
	pause sync.RWMutex
	// stepLimit is the step count at which every worker ends. Storing 0 stops the search.
	stepLimit atomic.Uint64

	// mu guards the listener, changes of began, and the fields below except timeline.
	mu sync.Mutex
	// violations has the first example of each distinct violation.
	violations map[runner.Key]*runner.Failure
	timeline   []runner.Progress
	// fieldDiffs has the first example of each field of a raft.FSM that has differed between twins.
	fieldDiffs []*runner.Failure
	// getterViolations has the first example of each violation in a guessed getter. Such a violation ends no search.
	getterViolations map[runner.Key]*runner.Failure
	// oldReleaseErr is nil, or the OldReleaseError that ends the search.
	oldReleaseErr error
	// keepsOldRelease rules out an OldReleaseError. It is set once a user's saved sequence with an upgrade has failed.
	keepsOldRelease bool
}

func newSearch(t *runner.Target, o Options, l Listener) *search {
	s := &search{target: t, options: o, listener: l, violations: map[runner.Key]*runner.Failure{},
		getterViolations: map[runner.Key]*runner.Failure{}}
	s.unshrunk = map[*runner.Failure]*runner.Counterexample{}
	s.coverage.taken = runner.Coverage{}
	s.stepLimit.Store(math.MaxUint64)
	s.native = s.newNativePhase()
	return s
}

// Search searches until it finds a violation, Options.Steps or Options.Duration is reached, or ctx ends. It then
// shrinks and confirms what it has found. An error means that the application cannot be installed, or the host has
// failed, or it is an OldReleaseError.
func Search(ctx context.Context, t *runner.Target, o Options, l Listener) (_ *runner.Result, err error) {
	s := newSearch(t, o, l)
	if s.programs, err = twin.Programs(t, t.Config.FailOn); err != nil {
		return nil, err
	}
	if err := s.readCorpus(); err != nil {
		return nil, fmt.Errorf("corpus: %w", err)
	}
	s.openRecordings(ctx)

	s.phase(PhaseCompiling)
	if s.engine, err = t.NewEngineAt(o.level(), o.guided()); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, s.close()) }()
	if err := t.DropBrokenGetters(s.engine); err != nil {
		return nil, err
	}

	result, err := s.run(ctx)
	if err != nil {
		return nil, err
	}

	// A violation that needs a value which an unmarshaler refuses is only a warning, and the search begins again.
	found, err := s.findRefusals(result)
	if found == nil {
		return result, err
	}
	return s.searchWithoutRefused(ctx, found, time.Duration(result.Seconds*float64(time.Second)))
}

// run searches on s.engine. It replays the corpus folder, runs the workers, and shrinks what they have found.
func (s *search) run(ctx context.Context) (*runner.Result, error) {
	t, o := s.target, s.options
	result := &runner.Result{Seed: o.Seed, Jobs: o.Jobs}
	if err := s.startWorkers(); err != nil {
		return nil, err
	}

	if err := s.judgeCorpus(ctx); err != nil {
		return nil, err
	}
	if err := s.tryOptionalUpgrades(ctx); err != nil {
		return nil, err
	}
	s.countFiles(result)
	for _, r := range s.recordings {
		r.addTo(result)
	}

	s.phase(PhaseSearching)
	if err := s.runWorkers(ctx, s.seeds()); err != nil {
		return nil, err
	}
	if s.oldReleaseErr != nil {
		return nil, s.oldReleaseErr
	}

	// Take the counts and save the corpus before shrinking, which reuses the first worker and drops its corpus.
	last := s.timeline[len(s.timeline)-1]
	result.Steps = last.Steps
	result.Seconds = last.Seconds
	result.Corpus = last.Corpus
	result.Timeline = s.timeline
	result.Interrupted = ctx.Err() != nil
	total := runner.NewStats(t)
	for _, w := range s.workers {
		total.Add(w.Stats)
		result.CutShort += w.Cut
	}
	if !result.Interrupted {
		if err := t.FindDecoded(fsm.Config{Engine: s.engine}, total, s.samples()); err != nil {
			return nil, err
		}
	}
	compared := s.twinTotals()
	s.exportLogs()
	if err := s.saveCorpus(); err != nil {
		result.Notes = append(result.Notes, "The corpus was not saved: "+err.Error())
	}

	if err := s.finish(ctx, result); err != nil {
		return nil, err
	}
	s.firstSearch.addTo(result)
	s.native.addTo(result)
	result.Arrange()
	t.Summarize(result, total, s.coverage.taken, o.savesStates())
	compared.Amend(t, result, t.Config.FailOn)
	for _, w := range s.workers {
		w.bursts.AddCounts(result)
	}
	return result, nil
}

// phase tells the listener what the search does next.
func (s *search) phase(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.listener.Phase != nil {
		s.listener.Phase(name)
	}
}

func (s *search) close() error {
	defer s.engine.Close()
	return s.closeWorkers()
}

// closeWorkers closes everything except the engine.
func (s *search) closeWorkers() error {
	errs := []error{s.native.close()}
	for _, w := range s.workers {
		errs = append(errs, w.twins.close(), w.Close())
	}
	s.workers = nil
	return errors.Join(errs...)
}

// startWorkers creates a worker for each job. runWorkers starts their goroutines.
func (s *search) startWorkers() error {
	for i := range s.options.Jobs {
		w, err := s.newWorker(i)
		if err != nil {
			return err
		}
		s.workers = append(s.workers, w)
	}
	return s.workers[0].CompileUpgrades()
}

// stepLimitOf returns the step count at which w ends: its part of Options.Steps, or s.stepLimit if that is lower. It
// blocks while w must pause for the native phase.
func (s *search) stepLimitOf(w *worker) uint64 {
	if w.isNativeWorker() {
		return s.stepLimit.Load()
	}
	s.pause.RLock()
	defer s.pause.RUnlock()

	cfg, limit := &s.options, s.stepLimit.Load()
	if cfg.Steps == 0 {
		return limit
	}
	return min(limit, (cfg.Steps+uint64(cfg.Jobs-1-w.index))/uint64(cfg.Jobs))
}

const (
	// progressEvery is the time between calls of Listener.Progress.
	progressEvery = 200 * time.Millisecond
	// maxTimeline limits the length of Result.Timeline.
	maxTimeline = 512
)

// runWorkers runs the workers and the native phase until the search ends.
func (s *search) runWorkers(ctx context.Context, seeds [][]sequence.Step) error {
	s.began = time.Now()
	stop := func() { s.stepLimit.Store(0) }
	defer context.AfterFunc(ctx, stop)()
	defer s.native.join()

	var group errgroup.Group
	for _, w := range s.workers {
		group.Go(func() error {
			err := w.run(seeds)
			if err == nil {
				err = w.twins.finish()
			}
			if err != nil {
				stop()
			}
			return err
		})
	}
	ended := make(chan struct{})
	go func() {
		_ = group.Wait() // the second call returns the error
		close(ended)
	}()

	err := s.supervise(ctx, ended)
	stop()
	err = errors.Join(err, group.Wait())

	for _, w := range s.workers {
		w.shownSteps.Store(w.countedSteps())
	}
	s.timeline = append(s.timeline, s.progress())
	return err
}

// supervise reports progress, gives the native phase its turns, and enforces Options.Duration, until ended is closed.
// The time limit never interrupts a turn, since a native failure could be lost before its replay.
func (s *search) supervise(ctx context.Context, ended <-chan struct{}) error {
	d := s.options.Duration
	for tick, every := 0, 1; ; tick++ {
		wait := progressEvery
		if d > 0 && s.stepLimit.Load() > 0 {
			wait = min(wait, d-time.Since(s.began))
		}
		waitBegan := time.Now()
		select {
		case <-ended:
			return s.native.finish(ctx)
		case <-time.After(wait):
		}

		// The clock stops while recorded logs run, or a large recording would leave no time to mix them.
		if s.runningLogs.Load() > 0 {
			s.excludeTimeSince(waitBegan)
		}

		p := s.progress()
		if tick%every == 0 {
			s.timeline = append(s.timeline, p)
		}
		if err := s.native.takeTurnIfDue(ctx, p); err != nil {
			return err
		}
		if d > 0 && time.Since(s.began) >= d {
			s.stepLimit.Store(0)
		}

		// A full timeline keeps every second point, and then grows half as fast.
		if len(s.timeline) == maxTimeline {
			for i := range maxTimeline / 2 {
				s.timeline[i] = s.timeline[2*i]
			}
			s.timeline, every = s.timeline[:maxTimeline/2], 2*every
		}
	}
}

// excludeTimeSince takes the time since the given moment off the search's clock. A future moment has no effect.
func (s *search) excludeTimeSince(since time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.began = s.began.Add(max(time.Since(since), 0))
}

// progress returns the current progress, and reports it to the listener.
func (s *search) progress() runner.Progress {
	p := runner.Progress{Seconds: time.Since(s.began).Seconds(), Edges: s.coverage.count()}
	for _, w := range s.workers {
		p.Steps, p.Corpus = p.Steps+w.shownSteps.Load(), p.Corpus+int(w.shownEntries.Load())
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.listener.Progress != nil {
		s.listener.Progress(p)
	}
	return p
}

// hasViolation reports whether a violation has ended the search.
func (s *search) hasViolation() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.violations) > 0 && !s.options.KeepGoing
}

// found records the violation f that worker w has found. Unless Options.KeepGoing is set, it also ends the search. If
// Options.Steps is set, the other workers first continue up to w's step count, so that the result does not depend on
// their speed.
func (s *search) found(w *worker, f *runner.Counterexample) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.abandonsOld(f, w.failedFiles[f]) {
		return
	}

	if cfg := &s.options; !cfg.KeepGoing {
		limit := uint64(0)
		if cfg.Steps > 0 && !w.isNativeWorker() {
			limit = w.Executed + 1
		}
		for old := s.stepLimit.Load(); limit < old && !s.stepLimit.CompareAndSwap(old, limit); {
			old = s.stepLimit.Load()
		}
	}

	if s.violations[f.Key] != nil {
		return
	}
	first := s.target.Describe(f)
	first.FoundAfter = time.Since(s.began).Seconds()
	if s.violations[f.Key] = first; s.listener.Found != nil && (s.options.KeepGoing || len(s.violations) == 1) {
		s.listener.Found(first)
	}
}
