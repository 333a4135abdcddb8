package fsmcheck

import (
	"context"
	"fmt"
	"math/rand/v2"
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
		rn := &runner{ctx: jobs, program: l.program, ledger: l, refusesEmptySnapshot: true,
			job: job{clock: l.began.Round(0)},
			dir: filepath.Join(l.options.Scratch, fmt.Sprint("job", n+1)), resaved: map[string]*result{}}
		group.Go(rn.work)
	}

	err := group.Wait()
	l.stats.Reached -= l.cutGiven
	if ctx.Err() != nil {
		l.undecided("the search was interrupted")
		if l.stats.Judged+l.stats.Lost < l.stats.Given { // the other logs may have any kind
			l.kinds = nil
		}
	} else if err != nil && len(l.violations)+len(l.lone) == 0 {
		return nil, err
	} else if err != nil {
		l.caveat("the search has ended early: " + err.Error())
	}
	return l.result(), nil
}

// work judges logs until the ledger has no more.
func (rn *runner) work() error {
	defer func() {
		rn.stopProcess()
		_ = removeAll(rn.dir) // the caller removes the scratch directory
		rn.ledger.addFacts(rn)
	}()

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
		if err := rn.judgeLog(j); err != nil {
			return err
		}
	}
}

// nextJob returns the next log to judge, unless the search is over.
func (l *ledger) nextJob() (j job, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	o := l.options
	isGiven := l.stats.Reached < len(l.given)

	// If most logs are lost, the search is undecided however long it goes on.
	const evidence = 12
	isHopeless := !isGiven && l.stats.Lost >= evidence && l.stats.Lost > l.stats.Judged
	if l.isDecidedLocked() || isHopeless || l.isLate(isGiven) || o.Steps > 0 && l.steps >= o.Steps {
		return j, false
	}

	random := rand.New(rand.NewPCG(o.Seed, uint64(l.jobs)))
	if isGiven {
		j = givenJob(l.given[l.stats.Reached], random)
		l.stats.Reached++
	} else if j, ok = l.mixer.next(random); !ok {
		return j, false
	}

	j.number = l.jobs
	l.jobs++
	l.steps += uint64(j.scripts[0].commands())
	return j, true
}

// isLate reports whether the time for given logs, or for mixes, is over. It lasts until one log has ended.
func (l *ledger) isLate(isGiven bool) bool {
	o := l.options
	deadline := o.Duration
	switch {
	case o.Duration == 0, l.stats.Judged+l.stats.Lost == 0:
		return false
	case o.FinishRecorded && isGiven:
		deadline += overtime
	case o.FinishRecorded: // mixes get a third of the time even if the given logs have used it up
		deadline = max(deadline, l.givenTime+o.Duration/3)
	}
	return time.Since(l.began) > deadline
}

// isOver reports progress between two trials, and whether the job must end.
func (l *ledger) isOver(j job) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if j.isGiven {
		l.givenTime = time.Since(l.began)
	}
	l.reportProgress()
	return l.isLate(j.isGiven)
}

// giveBack notes that a job was cut short.
func (l *ledger) giveBack(j job) {
	if j.isGiven {
		l.update(func() { l.cutGiven++ })
	}
}
