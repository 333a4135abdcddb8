package fsmcheck

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/check"
)

// overtime is how long Options.FinishRecorded may extend a search.
const overtime = 10 * time.Minute

// Search judges the given logs, and then mixes of them, until a limit of o is reached or a violation is found.
//
// Its error wraps sandbox.ErrUnavailable if the host has no sandbox. If ctx ends, it returns the result so far.
func Search(ctx context.Context, p *Program, logs []Log, o Options) (*Result, error) {
	return judgeAll(ctx, newLedger(p, logs, o, true))
}

// Replay is like Search, but judges only the given logs, without a limit of steps or time.
func Replay(ctx context.Context, p *Program, logs []Log, o Options) (*Result, error) {
	o.Steps, o.Duration = 0, 0
	return judgeAll(ctx, newLedger(p, logs, o, false))
}

func judgeAll(ctx context.Context, l *ledger) (*Result, error) {
	for _, log := range l.given {
		if err := checkConfigurations(log); err != nil {
			return nil, err
		}
	}

	group, jobs := errgroup.WithContext(ctx)
	for n := range max(1, l.options.Jobs) {
		rn := l.newRunner(jobs, filepath.Join(l.options.Scratch, fmt.Sprint("job", n+1)))
		group.Go((&judge{runner: rn, stuck: map[*check.Check]bool{}}).work)
	}

	if err := l.end(ctx, group.Wait()); err != nil {
		return nil, err
	}
	return l.result(), nil
}

// end enters the error of the jobs, which may be nil. It returns that error if there is no result.
func (l *ledger) end(ctx context.Context, err error) error {
	l.stats.Reached -= l.cutGiven
	if ctx.Err() != nil {
		l.undecided("the search was interrupted")
		if l.stats.Judged+l.stats.Lost < l.stats.Given { // the other logs may have any kind
			l.kinds = nil
		}
	} else if err != nil && len(l.violations)+len(l.deferred) == 0 {
		return err
	} else if err != nil {
		l.caveat("the search has ended early: " + err.Error())
	}
	return nil
}

// work judges logs until the ledger has no more.
func (j *judge) work() error {
	defer j.close()

	if err := j.learnBaseline(); err != nil {
		// What the sandbox has denied may work outside of it.
		if j.abandoned.is(startDenied) {
			j.ledger.undecided(err.Error())
			return nil
		}
		return err
	}

	for {
		next, ok := j.ledger.nextJob()
		if !ok {
			return nil
		}
		judgeJob := j.judgeLog
		if next.seeds != nil {
			judgeJob = growth{j}.judgeAll
		}
		if err := judgeJob(next); err != nil {
			return err
		}
	}
}
