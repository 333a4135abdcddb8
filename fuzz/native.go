package fuzz

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lockstep-raft/lockstep/fuzz/proposal"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
)

// nativePhase is the part of a search that learns from a Go package's unit tests (see package proposal). It remixes
// their calls in a native test binary, and replays promising sequences in the module.
//
// What it runs may differ between two searches with one seed. So it has workers of its own, from which the ordinary
// workers learn nothing. The two take turns: the ordinary workers pause during a turn of this phase, which changes none
// of their steps.
type nativePhase struct {
	*search
	// apps are the packages that may have tests.
	apps []*runner.App
	// opened is set once the first turn has recorded the tests.
	opened bool
	// sources has the recorded tests of each package that has any.
	sources       []*proposal.Source
	nativeWorkers []*nativeWorker
	// nextTurn is the time on the search's clock at which another turn is due.
	nextTurn time.Duration
}

const (
	// headStart is the number of steps that each ordinary worker takes before the first turn, unless a quarter of the
	// duration passes first. A shallow bug thus needs no further build, and repeats from its seed.
	headStart = 2000
	// Turns grow with the search between these bounds, since each process of the native search starts anew.
	shortestTurn, longestTurn = 10 * time.Second, time.Minute
)

func (s *search) newNativePhase() *nativePhase {
	n := &nativePhase{search: s}
	for _, a := range s.target.Apps {
		if a.FSM == nil && proposal.MayHaveTests(a.Canister, s.options.Packages[a.Name]) {
			n.apps = append(n.apps, a)
		}
	}
	return n
}

// takeTurnIfDue takes a turn if one is due, so that the phase gets about half of the time. It is called while the
// workers search. A search that is limited only by steps must be repeatable, and so has its only turn in finish.
func (n *nativePhase) takeTurnIfDue(ctx context.Context, p runner.Progress) error {
	o, elapsed := &n.options, time.Since(n.began)
	isAhead := p.Steps >= headStart*uint64(o.Jobs) || o.Duration > 0 && elapsed >= o.Duration/4
	if o.Duration == 0 && o.Steps > 0 || !isAhead || elapsed < n.nextTurn {
		return nil
	}

	length := min(max(elapsed/2, shortestTurn), longestTurn)
	if o.Duration > 0 {
		length = min(length, (o.Duration-elapsed)/2)
	}
	if n.opened && length < time.Second {
		return nil
	}

	// The workers then get as much time as the turn has taken.
	err := n.takeTurn(ctx, length)
	n.nextTurn = 2*time.Since(n.began) - elapsed
	return err
}

// finish takes the last turn, after the workers have taken their steps. The phase's own limit on steps should end the
// turn. The turn has a time limit too, since a program that computes much is not much faster natively.
func (n *nativePhase) finish(ctx context.Context) error {
	elapsed := time.Since(n.began)
	if n.options.Duration > 0 {
		return n.takeTurn(ctx, n.options.Duration-elapsed)
	}
	return n.takeTurn(ctx, max(2*elapsed, longestTurn))
}

// takeTurn pauses the ordinary workers, and lets the native workers run for about the given time.
func (n *nativePhase) takeTurn(ctx context.Context, length time.Duration) error {
	if len(n.apps) == 0 || n.stepLimit.Load() == 0 || n.hasViolation() {
		return nil
	}
	n.pause.Lock()
	defer n.pause.Unlock()

	if !n.opened {
		if err := n.open(ctx); err != nil {
			return err
		}
	}

	// A slow program may overrun the turn. The excess does not count, or it would cost the other workers their share.
	defer n.excludeTimeSince(time.Now().Add(max(length, 0)))

	// A violation ends the processes of the other jobs.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var group errgroup.Group
	for _, nw := range n.nativeWorkers {
		group.Go(func() error {
			err := nw.takeTurn(ctx, length)
			if err != nil || n.hasViolation() {
				cancel()
			}
			return err
		})
	}
	return group.Wait()
}

// open records the tests, and creates the native workers. Like compiling, that takes none of the search's time.
func (n *nativePhase) open(ctx context.Context) error {
	n.opened = true
	n.phase(PhaseRecording)
	defer n.phase("")
	defer n.excludeTimeSince(time.Now())

	var ready []*proposal.Source
	for _, a := range n.apps {
		if source := n.sourceOf(ctx, a); source != nil && source.IsReady() {
			ready = append(ready, source)
		}
	}

	for i := 0; i < n.options.Jobs && len(ready) > 0; i++ {
		nw, err := n.newNativeWorker(i, ready)
		if err != nil {
			return err
		}
		n.nativeWorkers = append(n.nativeWorkers, nw)
	}
	return nil
}

// sourceOf returns the recorded tests of a, or nil if a has none. It records them unless an earlier search or
// Options.Recorded has done so.
func (n *nativePhase) sourceOf(ctx context.Context, a *runner.App) *proposal.Source {
	if i := slices.IndexFunc(n.sources, func(s *proposal.Source) bool { return s.App == a }); i >= 0 {
		return n.sources[i]
	}

	source := n.options.Recorded.sourceFor(n.target, a)
	if source == nil {
		source = proposal.Open(ctx, n.target, a, n.testsOf(a))
	}
	if source != nil {
		n.sources = append(n.sources, source)
	}
	return source
}

func (s *search) testsOf(a *runner.App) proposal.Tests {
	return proposal.Tests{Dir: s.options.Packages[a.Name], Duration: s.options.Duration}
}

// takeSources takes over the recordings of an earlier search.
func (n *nativePhase) takeSources(earlier *nativePhase) {
	n.sources = earlier.sources
	earlier.sources = nil
}

// join adds the native workers to the search's workers, once all have ended. Their violations are then shrunk, and
// their corpus is saved, like any other.
func (n *nativePhase) join() {
	for _, nw := range n.nativeWorkers {
		nw.Stats.AddChecks(nw.verbatim, n.target)
		n.workers = append(n.workers, nw.worker)
	}
}

// addTo adds the phase's summary and its warnings to a result that has its violations.
func (n *nativePhase) addTo(result *runner.Result) {
	result.Recordable = slices.Sorted(maps.Keys(n.options.Packages))
	for _, source := range n.sources {
		var jobs []*proposal.Job
		for _, nw := range n.nativeWorkers {
			if i := slices.IndexFunc(nw.jobs, func(job *proposal.Job) bool { return job.Source == source }); i >= 0 {
				jobs = append(jobs, nw.jobs[i])
			}
		}
		result.UnitTests = append(result.UnitTests, source.Summary(jobs))
	}

	// A failure that occurred only natively is a warning, unless a violation has the same subject.
	var nativeOnly []*runner.Counterexample
	for _, nw := range n.nativeWorkers {
		nativeOnly = append(nativeOnly, nw.nativeOnly...)
	}
	for _, f := range distinct(nativeOnly) {
		w := n.target.Describe(f)
		isReported := func(other *runner.Failure) bool { return other.Subject == w.Subject }
		if !slices.ContainsFunc(result.Violations, isReported) {
			result.Warnings = append(result.Warnings, w)
		}
	}
}

// hasFound reports whether one of the native workers has found f.
func (n *nativePhase) hasFound(f *runner.Counterexample) bool {
	return slices.ContainsFunc(n.nativeWorkers, func(nw *nativeWorker) bool {
		return slices.ContainsFunc(nw.found, func(own finding) bool { return own.Counterexample == f })
	})
}

func (n *nativePhase) close() (err error) {
	for _, source := range n.sources {
		err = errors.Join(err, source.Close())
	}
	return err
}
