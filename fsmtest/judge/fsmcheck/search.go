package fsmcheck

import (
	"context"
	"fmt"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/schedule"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/walk"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

// Search looks for the defects of the raft.FSM in a test binary. It judges the given logs, mixes of them and generated
// logs, until a limit of o or a violation ends it.
//
// Its error wraps sandbox.ErrUnavailable if the host has no sandbox. If ctx ends, it returns the result so far.
func Search(ctx context.Context, p *fsmprogram.Program, logs []fsmlog.Log, o Options) (*Result, error) {
	s := newSearch(p, logs, o)
	s.probeFixtures(ctx, o.Scratch)

	if err := s.runWorkers(ctx, logs, func(ctx context.Context, name string) error {
		j := &judge{runner: s.newRunner(ctx, filepath.Join(o.Scratch, name)), stuck: map[stuckCheck]bool{}}
		defer j.close()
		if err := j.learnBaseline(); err != nil {
			return s.errorUnlessDenied(j.abandoned, err)
		}
		return s.eachJob(ctx, j.runJob)
	}); err != nil {
		return nil, err
	}
	return s.raceAndConclude(ctx), nil
}

// Replay is like Search, but judges only the given logs, without a limit of steps or time.
func Replay(ctx context.Context, p *fsmprogram.Program, logs []fsmlog.Log, o Options) (*Result, error) {
	return Search(ctx, p, logs, o.forReplay())
}

// search is the state that the workers of a search share. A worker is a goroutine that runs one job after another.
type search struct {
	program *fsmprogram.Program
	options *Options
	// fixtures says how test files are initialized. It is set before the first worker starts.
	fixtures session.Fixtures
	// needsIsolation is set once a worker has found that machines cannot share a process.
	needsIsolation atomic.Bool

	// These four have locks of their own, and call nothing of the search.
	ledger   *ledger
	frontier *walk.Frontier
	mixer    *fsmlog.Mixer
	pace     *pace

	// running is locked for reading during each job. It guards inputs, which only Options.Recording changes.
	running sync.RWMutex
	inputs  *fsmlog.Inputs

	// mu guards the remaining fields.
	mu       sync.Mutex
	schedule schedule.Schedule
	sources
	// tally counts the judged logs and entries.
	tally *tally
	// observed merges what the workers that have ended have learned about the machine.
	observed baselineSummary
	// races has the logs for the race detector.
	races raceQueue
}

func newSearch(p *fsmprogram.Program, logs []fsmlog.Log, o Options) *search {
	s := &search{program: p, options: o.forJobs(), frontier: walk.NewFrontier(p), inputs: &fsmlog.Inputs{},
		pace: &pace{}}
	s.ledger = newLedger(p, s.options)
	s.mixer = fsmlog.NewMixer(s.inputs, o.Steps)
	s.schedule = schedule.Schedule{Began: time.Now(), Steps: o.Steps, Duration: o.Duration,
		Jobs: o.Jobs, IsReplay: o.isReplay, FinishRecorded: o.FinishRecorded, AfterModule: o.AfterModule}
	s.sources = newSources(s)
	s.tally = newTally(p, s.options, s.inputs)
	s.given.add(logs)
	return s
}

func (s *search) update(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

// runWorkers validates logs, calls work on Options.Jobs goroutines, and waits for them. It returns an error only if
// there is no result to report.
func (s *search) runWorkers(ctx context.Context, logs []fsmlog.Log,
	work func(ctx context.Context, name string) error) error {
	for _, log := range logs {
		if err := fsmlog.CheckConfigurations(log); err != nil {
			return err
		}
	}

	// Most searches have a small live heap, which the garbage collector would scan all the time. An untouched
	// allocation makes collections rarer. Unlike a higher GOGC, it adds only a constant to the heap of a large state.
	const ballast = 32 << 20
	defer runtime.KeepAlive(make([]byte, ballast))

	group, jobs := errgroup.WithContext(ctx)
	for n := range max(1, s.options.Jobs) {
		group.Go(func() error { return work(jobs, fmt.Sprint("job", n+1)) })
	}
	var recording sync.WaitGroup
	recording.Go(func() { s.given.takeRecording(jobs) })
	err := group.Wait()
	recording.Wait()

	stats, l := &s.tally.stats, s.ledger
	stats.GivenBegun -= s.given.unfinished
	if ctx.Err() != nil {
		l.undecided("the search was interrupted")
		if stats.Judged+stats.Lost < stats.Given { // the unjudged logs may have any kind, so omit the counts
			s.tally.kinds = nil
		}
	} else if err != nil && len(l.violations)+len(l.fieldTable) == 0 {
		return err
	} else if err != nil {
		l.caveat("the search has ended early: " + err.Error())
	}
	return nil
}

// errorUnlessDenied returns err, the failure to create the first machine, unless that has followed a denial of the
// sandbox. The denied action may work outside of the sandbox, so the search is then only undecided.
func (s *search) errorUnlessDenied(a *abandonment, err error) error {
	if !a.is(startDenied) {
		return err
	}
	s.ledger.undecided(err.Error())
	return nil
}
