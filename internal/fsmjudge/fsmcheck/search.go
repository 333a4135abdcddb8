package fsmcheck

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"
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
		group.Go(l.newRunner(jobs, filepath.Join(l.options.Scratch, fmt.Sprint("job", n+1))).work)
	}

	if err := l.end(ctx, group.Wait()); err != nil {
		return nil, err
	}
	return l.result(), nil
}

func (l *ledger) newRunner(ctx context.Context, dir string) *runner {
	return &runner{ctx: ctx, program: l.program, ledger: l, refusesEmptySnapshot: true,
		job: job{clock: l.began.Round(0)}, dir: dir, resaved: map[string]*result{}}
}

// end enters the error of the jobs, which may be nil. It returns that error if there is no result.
func (l *ledger) end(ctx context.Context, err error) error {
	l.stats.Reached -= l.cutGiven
	if ctx.Err() != nil {
		l.undecided("the search was interrupted")
		if l.stats.Judged+l.stats.Lost < l.stats.Given { // the other logs may have any kind
			l.kinds = nil
		}
	} else if err != nil && len(l.violations)+len(l.lone) == 0 {
		return err
	} else if err != nil {
		l.caveat("the search has ended early: " + err.Error())
	}
	return nil
}

func (rn *runner) close() {
	rn.stopProcess()
	_ = RemoveAll(rn.dir) // the caller removes the scratch directory
	rn.ledger.addFacts(rn)
}

// work judges logs until the ledger has no more.
func (rn *runner) work() error {
	defer rn.close()

	if err := rn.learnBaseline(); err != nil {
		// What the sandbox has denied may work outside of it.
		if rn.lost.Load().isDenied {
			rn.ledger.undecided(err.Error())
			return nil
		}
		return err
	}

	for {
		j, ok := rn.ledger.nextJob()
		if !ok {
			return nil
		}
		judge := rn.judgeLog
		if j.seeds != nil {
			judge = rn.judgeGrowth
		}
		if err := judge(j); err != nil {
			return err
		}
	}
}
