package fuzz

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/runner"
)

// strategy is one way to generate a sequence. Each worker has its own values, which hold all that only the strategy
// needs. To add one, implement this interface and add a line to newStrategies. To switch one off, remove its line.
type strategy interface {
	// weight returns the factor for the strategy's share of the time, or 0 if it cannot run now.
	weight(w *worker) uint64
	// explore generates one sequence, and applies it with w.step. It returns every error of a step, since violations
	// are errors too.
	explore(w *worker) error
}

// unguided is embedded by a strategy that can always run.
type unguided struct{}

func (unguided) weight(*worker) uint64 { return 1 }

// guided is embedded by a strategy that starts from a sequence in the corpus.
type guided struct{}

func (guided) weight(w *worker) uint64 { return uint64(min(len(w.corpus), 1)) }

// scheduled is a strategy with its part of a worker's time.
type scheduled struct {
	strategy
	// share is the relative part of the worker's work that the strategy gets while coverage is growing, and stalled the
	// part once it has stopped growing.
	share, stalled uint64
	// work returns the work at which one sequence is cut short, given the worker's total so far.
	work func(total uint64) uint64
	// inJSON lets some of its calls be sent in JSON. A strategy that repeats a call and expects the same result cannot.
	inJSON bool
	// spent is the work of the strategy's sequences so far, divided by its share.
	spent uint64
}

// newStrategies returns the strategies of a worker. They share its random numbers, so any change here changes what a
// seed finds.
func newStrategies(w *worker) []*scheduled {
	return []*scheduled{
		{strategy: fresh{}, share: 34, stalled: 24, work: short, inJSON: true},
		{strategy: extend{}, share: 24, stalled: 14, work: short, inJSON: true},
		{strategy: mutate{}, share: 10, stalled: 6, work: short, inJSON: true},
		{strategy: newSolver(w), share: 18, stalled: 8, work: short},
		{strategy: repeatCall{}, share: 7, stalled: 24, work: long},
		{strategy: longRun{}, share: 7, stalled: 24, work: long},
		{strategy: w.walker, share: 100, stalled: 100, work: short},
		{strategy: newTypedCalls(w), share: 50, stalled: 35, work: short, inJSON: true},
		{strategy: &w.mixer, share: 150, stalled: 100, work: short},
	}
}

// These constants limit the cost of a sequence, in units of fuel (about a nanosecond of CPU time each).
// shortWork is the limit for an ordinary sequence, and seedWork for one from the corpus folder or the workload.
// restWork is the extra allowance for draining pending calls and timers before the at_rest_* properties are checked. It
// is large enough to tell calls and timers that never end from slow ones.
const (
	restWork  = 10 * runner.MaxDrain * runner.StepWork
	shortWork = 400_000_000
	seedWork  = 2_000_000_000
)

func short(uint64) uint64 { return shortWork }

// long returns the cost limit of a sequence that builds a large state, given the worker's total cost so far. Both are
// in units of fuel (see package runner). The limit grows with the total, so that one sequence does not dominate the
// search.
func long(total uint64) uint64 { return min(max(shortWork/4, total/3), 20_000_000_000) }

// stallWork is how much a worker may spend without reaching new code, in units of fuel (see package runner), before it
// favors the strategies that build large states.
const stallWork = 500_000_000

// nextStrategy returns the strategy that has done the least work relative to its share, or nil if none can run.
func (w *worker) nextStrategy() (best *scheduled) {
	first := slices.IndexFunc(w.strategies, func(s *scheduled) bool { return s.weight(w) > 0 })
	if first < 0 {
		return nil
	}

	best = w.strategies[first]
	for _, s := range w.strategies {
		if s.weight(w) == 0 {
			// Without this, the strategy would later have the worker to itself until it had caught up.
			s.spent = w.strategies[first].spent
		} else if s.spent < best.spent {
			best = s
		}
	}
	return best
}

// charge adds the work of a sequence to the total of its strategy. It is divided by the strategy's share, so that a
// strategy with a larger share gets to run more.
func (w *worker) charge(s *scheduled, work uint64) {
	share := s.share
	if w.Work > w.lastEdge+stallWork {
		share = s.stalled
	}
	s.spent += max(work, runner.StepWork) / (share * max(s.weight(w), 1))
}
