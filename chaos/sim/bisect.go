package sim

import (
	"context"
	"errors"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

// The ways in which Pool.Certain continues a failed run from an earlier moment, to see whether it can still pass.
// idleTurn stops the faults and the clients. It is tried first, as the fastest and the most likely to pass. calmTurn
// stops only the faults, and replaces idleTurn for a stall, which shows only if messages are sent. reseededTurns keep
// the plan's faults, with other random seeds.
var (
	idleTurn      = Turn{Seed: 1, Calm: true, skipProbe: true}
	calmTurn      = Turn{Seed: 1, Calm: true}
	reseededTurns = []Turn{{Seed: 2}, {Seed: 3}, {Seed: 4}}
)

// Certain finds the point of no return of a failed run: the first moment from which every continuation that it tries
// fails. The job's History file must have been written. It returns nil if runs are not deterministic on this system
// (see Exact), if the history is empty, or if ctx ends.
func (p *Pool) Certain(ctx context.Context, o Outcome) (*check.Certain, error) {
	j := o.Job
	if Exact() != nil {
		return nil, nil
	}
	f, err := os.Open(j.History)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	l, err := history.Read(f, j.History, 0)
	if err != nil || len(l.Events) == 0 {
		return nil, err
	}
	v := &o.Result.Verdict
	m := check.Moment{Events: withNotes(l.Events, o.incidents)}
	if i := slices.IndexFunc(v.Findings, func(f check.Finding) bool { return f.Checker == v.Leading && f.Violation != nil }); i >= 0 {
		m.Violation = *v.Findings[i].Violation
	}
	s := p.newSearch(&o, m.Events)
	first := s.firstFailingMoment(ctx)
	if s.err != nil || ctx.Err() != nil {
		return nil, s.err
	}
	m.At, m.Start, m.Doomed, m.Escaped = s.moments[first], first == 0, s.failedIncidents[first], s.passedIncidents
	c := m.Certain()
	c.Runs = s.runs
	return c, nil
}

// search is a bisection for a failed run's point of no return. The candidate moments are the times of the run's events.
type search struct {
	pool     *Pool
	job      Job
	baseTurn Turn // the Turn that continues the run without further faults
	moments  []time.Duration
	replays  bool // the violation shows only in the final replay of the log
	// passedIncidents holds the incidents of the last rerun without further faults that passed. failedIncidents holds
	// the incidents of such reruns that failed, by the index of the moment at which they branched.
	passedIncidents []history.Event
	failedIncidents map[int][]history.Event
	runs            int
	err             error
}

func (p *Pool) newSearch(o *Outcome, events []history.Event) *search {
	leading := o.Result.Verdict.Leading
	s := &search{pool: p, job: Job{Plan: o.Plan, Plant: o.Plant, Load: o.Load, Order: o.Order}, baseTurn: idleTurn, replays: leading == "replay-equivalence",
		failedIncidents: map[int][]history.Event{}}
	if leading == "liveness" {
		s.baseTurn = calmTurn
	}
	for i := range events {
		s.moments = append(s.moments, events[i].At)
	}
	s.moments = slices.Compact(s.moments)
	return s
}

// firstFailingMoment returns the index in s.moments of the first moment from which every continuation fails.
func (s *search) firstFailingMoment(ctx context.Context) int {
	lastPass, firstFail := -1, len(s.moments)-1
	turns := []Turn{s.baseTurn}
	for {
		found := s.bisect(ctx, lastPass, firstFail, turns)
		if found == firstFail || ctx.Err() != nil || s.err != nil {
			return found
		}
		passing := s.firstPassingTurn(ctx, found, reseededTurns)
		if passing < 0 {
			return found
		}
		turns, lastPass = append(turns, reseededTurns[passing]), found
	}
}

// bisect returns the index of the first moment in (lastPass, firstFail] from which all the continuations in turns fail.
// That moment is usually near the end, so the search steps back from firstFail in growing steps before it bisects. For
// a stall, which is detected long after it began, it bisects at once.
func (s *search) bisect(ctx context.Context, lastPass, firstFail int, turns []Turn) int {
	for step := 1; s.baseTurn.skipProbe && firstFail-step > lastPass; step *= 4 {
		if s.firstPassingTurn(ctx, firstFail-step, turns) >= 0 {
			lastPass = firstFail - step
			break
		}
		firstFail -= step
	}
	for lastPass+1 < firstFail {
		if middle := (lastPass + firstFail) / 2; s.firstPassingTurn(ctx, middle, turns) >= 0 {
			lastPass = middle
		} else {
			firstFail = middle
		}
	}
	return firstFail
}

// firstPassingTurn reruns the job once for each of turns, branching at the given moment. It returns the index of the
// first continuation without a violation, or -1 if all fail.
func (s *search) firstPassingTurn(ctx context.Context, moment int, turns []Turn) int {
	outcomes := make([]Outcome, len(turns))
	var runs sync.WaitGroup
	free := make(chan struct{}, max(s.pool.Parallel, 1))
	for i, turn := range turns {
		runs.Go(func() {
			free <- struct{}{}
			defer func() { <-free }()
			j := s.job
			j.Turn = turn
			j.Turn.At, j.Turn.skipExplain, j.Turn.skipReplay = s.moments[moment]+1, true, !s.replays
			outcomes[i] = s.pool.Run(ctx, j)
		})
	}
	runs.Wait()
	s.runs += len(turns)
	return slices.IndexFunc(outcomes, func(o Outcome) bool {
		if o.Err != nil && !errors.Is(o.Err, ErrInterrupted) {
			s.err = errors.Join(s.err, o.Err)
		}
		passed := o.Result.Verdict.Judgement != verdict.Violation
		switch { // only calm runs can be compared: the others have incidents of later faults
		case o.Turn.Calm && passed:
			s.passedIncidents = o.incidents
		case o.Turn.Calm:
			s.failedIncidents[moment] = o.incidents
		}
		return passed
	})
}
