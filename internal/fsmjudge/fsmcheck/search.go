package fsmcheck

import (
	"context"
	"fmt"
	"path/filepath"
	"runtime"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmlog"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmprogram"
)

// overtime is how long Options.FinishRecorded may extend a search.
const overtime = 10 * time.Minute

// Search judges the given logs, mixes of them and generated logs, until a limit of o or a violation ends it.
//
// Its error wraps sandbox.ErrUnavailable if the host has no sandbox. If ctx ends, it returns the result so far.
func Search(ctx context.Context, p *fsmprogram.Program, logs []fsmlog.Log, o Options) (*Result, error) {
	return judgeAll(ctx, newLedger(p, logs, o, true), logs)
}

// Replay is like Search, but judges only the given logs, without a limit of steps or time.
func Replay(ctx context.Context, p *fsmprogram.Program, logs []fsmlog.Log, o Options) (*Result, error) {
	o.Steps, o.Duration = 0, 0
	return judgeAll(ctx, newLedger(p, logs, o, false), logs)
}

func judgeAll(ctx context.Context, l *ledger, logs []fsmlog.Log) (*Result, error) {
	l.probeFixtures(ctx, l.options.Scratch)

	if err := l.runJobs(ctx, logs, func(ctx context.Context, name string) error {
		j := &judge{runner: l.newRunner(ctx, filepath.Join(l.options.Scratch, name)), stuck: map[stuckCheck]bool{}}
		defer j.close()
		if err := j.learnBaseline(); err != nil {
			return l.unlessDenied(j.abandoned, err)
		}
		return l.eachJob(ctx, j.judgeLog)
	}); err != nil {
		return nil, err
	}
	return l.raceAndConclude(ctx), nil
}

// runJobs validates logs, and calls work on a goroutine for each job. It returns an error only if there is no result.
func (l *ledger) runJobs(ctx context.Context, logs []fsmlog.Log, work func(ctx context.Context, name string) error) error {
	for _, log := range logs {
		if err := fsmlog.CheckConfigurations(log); err != nil {
			return err
		}
	}

	// Most searches have a small live heap, which the collector would scan all the time. Unlike a higher GOGC, memory
	// that is never touched adds only a constant to that of a large state.
	const ballast = 32 << 20
	defer runtime.KeepAlive(make([]byte, ballast))

	group, jobs := errgroup.WithContext(ctx)
	for n := range max(1, l.options.Jobs) {
		group.Go(func() error { return work(jobs, fmt.Sprint("job", n+1)) })
	}
	var recording sync.WaitGroup
	recording.Go(func() { l.takeRecording(jobs) })
	err := group.Wait()
	recording.Wait()

	l.stats.Reached -= l.cutGiven
	if ctx.Err() != nil {
		l.undecided("the search was interrupted")
		if l.stats.Judged+l.stats.Lost < l.stats.Given { // the other logs may have any kind
			l.kinds = nil
		}
	} else if err != nil && len(l.violations)+len(l.table) == 0 {
		return err
	} else if err != nil {
		l.caveat("the search has ended early: " + err.Error())
	}
	return nil
}

// unlessDenied returns the error of a first machine. What the sandbox has denied may work outside of it, so that only
// makes the search undecided.
func (l *ledger) unlessDenied(a *abandonment, err error) error {
	if !a.is(startDenied) {
		return err
	}
	l.undecided(err.Error())
	return nil
}

// eachJob judges logs until there are no more, and none is being recorded.
func (l *ledger) eachJob(ctx context.Context, judge func(job) error) (err error) {
	const pause = 20 * time.Millisecond
	for err == nil {
		l.running.RLock()
		mayGetMore := l.awaitsRecording
		j, ok := l.nextJob()
		if ok {
			err = judge(j)
			l.endJob(j)
		}
		l.running.RUnlock()

		if ok {
			continue
		}
		if !mayGetMore || l.isDecided() {
			return nil
		}
		l.update(l.reportProgress)
		time.Sleep(pause)
		err = ctx.Err()
	}
	return err
}
