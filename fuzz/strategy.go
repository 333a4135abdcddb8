package fuzz

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/runner"
)

// strategy is one way to generate a sequence, such as mutating a corpus entry. Each worker has its own instance of each
// strategy, and divides its work among them. Work is a deterministic estimate of CPU time, in units of fuel.
//
// To add a strategy, implement this interface and add a line to newStrategies. To switch one off, remove its line.
type strategy interface {
	// weight returns the factor for the strategy's share of the time, or 0 if it cannot run now.
	weight(w *worker) uint64
	// explore generates one sequence, and applies it with w.step. It returns every error of a step, since violations
	// are errors too.
	explore(w *worker) error
}

// alwaysRunnable is embedded by a strategy that needs no corpus.
type alwaysRunnable struct{}

func (alwaysRunnable) weight(*worker) uint64 { return 1 }

// needsCorpus is embedded by a strategy that starts from a corpus entry, and so cannot run while there is none.
type needsCorpus struct{}

func (needsCorpus) weight(w *worker) uint64 { return uint64(min(len(w.corpus), 1)) }

// scheduledStrategy is a strategy with its energy: the share of a worker's work that it gets.
type scheduledStrategy struct {
	strategy
	// share is the strategy's relative share of the work while coverage grows.
	share uint64
	// stalledShare replaces share once coverage has stopped growing (see stallWork).
	stalledShare uint64
	// workLimit returns the work after which one sequence is cut short, given the worker's total so far.
	workLimit func(total uint64) uint64
	// allowsJSON lets some of the strategy's calls be sent in JSON. It must be false for a strategy that repeats a call
	// and expects the same result.
	allowsJSON bool
	// spent is the work of the strategy's sequences so far, divided by its share.
	spent uint64
}

// newStrategies returns the strategies of a worker. They share its random numbers, so any change here changes what a
// seed finds.
func newStrategies(w *worker) []*scheduledStrategy {
	return []*scheduledStrategy{
		{strategy: fresh{}, share: 34, stalledShare: 24, workLimit: shortLimit, allowsJSON: true},
		{strategy: extend{}, share: 24, stalledShare: 14, workLimit: shortLimit, allowsJSON: true},
		{strategy: mutate{}, share: 10, stalledShare: 6, workLimit: shortLimit, allowsJSON: true},
		{strategy: newSolver(w), share: 18, stalledShare: 8, workLimit: shortLimit},
		{strategy: repeatCall{}, share: 7, stalledShare: 24, workLimit: growingLimit},
		{strategy: longRun{}, share: 7, stalledShare: 24, workLimit: growingLimit},
		{strategy: w.walker, share: 100, stalledShare: 100, workLimit: shortLimit},
		{strategy: newTypedCalls(w), share: 50, stalledShare: 35, workLimit: shortLimit, allowsJSON: true},
		{strategy: &w.mixer, share: 150, stalledShare: 100, workLimit: shortLimit},
	}
}

// These constants limit the work of a sequence, in units of fuel (about a nanosecond of CPU time each).
const (
	// restWork is the extra allowance for draining pending calls and timers before the at_rest_* properties are
	// checked. It is large enough to tell calls and timers that never end from slow ones.
	restWork = 10 * runner.MaxDrain * runner.StepWork
	// shortWork is the limit for an ordinary sequence.
	shortWork = 400_000_000
	// seedWork is the limit for a seed, such as a file of the corpus folder.
	seedWork = 2_000_000_000
)

func shortLimit(uint64) uint64 { return shortWork }

// growingLimit returns the work limit of a sequence that builds a large state, given the worker's total work so far.
// The limit grows with the total, so that one sequence does not dominate the search.
func growingLimit(total uint64) uint64 { return min(max(shortWork/4, total/3), 20_000_000_000) }

// stallWork is how much a worker may spend without reaching new code, in units of fuel (see package runner), before it
// favors the strategies that build large states.
const stallWork = 500_000_000

// nextStrategy returns the strategy that has done the least work relative to its share, or nil if none can run.
func (w *worker) nextStrategy() (best *scheduledStrategy) {
	first := slices.IndexFunc(w.strategies, func(s *scheduledStrategy) bool { return s.weight(w) > 0 })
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
func (w *worker) charge(s *scheduledStrategy, work uint64) {
	share := s.share
	if w.Work > w.workAtLastEdge+stallWork {
		share = s.stalledShare
	}
	s.spent += max(work, runner.StepWork) / (share * max(s.weight(w), 1))
}
