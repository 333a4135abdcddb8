package fuzzer

import "github.com/lockstep-raft/lockstep/internal/fuzzer/runner"

// strategy is a method of generating one sequence.
type strategy struct {
	// share is the relative part of a worker's estimated CPU time that the strategy gets while coverage is growing, and
	// stalled the part once it has stopped growing.
	share, stalled uint64
	// guided is set if the strategy starts from a sequence in the corpus, and so cannot run while the corpus is empty.
	guided bool
	// walks is set for the strategy walk. It needs saved states, and its shares are multiplied by walker.shares.
	walks bool
	// work returns the cost at which one sequence of this strategy is cut short, given the worker's total cost so far.
	// Costs are in units of fuel (see budget).
	work func(total uint64) uint64
	run  func(*worker) error
}

// These constants limit the cost of a sequence, in units of fuel (about a nanosecond of CPU time each; see budget).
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
// in units of fuel (see budget). The limit grows with the total, so that one sequence does not dominate the search.
func long(total uint64) uint64 { return min(max(shortWork/4, total/3), 20_000_000_000) }

var strategies = [...]strategy{
	{share: 34, stalled: 24, work: short, run: (*worker).fresh},
	{share: 24, stalled: 14, guided: true, work: short, run: (*worker).extend},
	{share: 10, stalled: 6, guided: true, work: short, run: (*worker).mutate},
	{share: 18, stalled: 8, guided: true, work: short, run: (*worker).solve},
	{share: 7, stalled: 24, work: long, run: (*worker).repeatCall},
	{share: 7, stalled: 24, work: long, run: (*worker).longRun},
	{share: 100, stalled: 100, guided: true, walks: true, work: short,
		run: func(w *worker) error { return w.walker.walk() }},
}

// stallWork is how much a worker may spend without reaching new code, in units of fuel (see budget), before it favors
// the strategies that build large states.
const stallWork = 500_000_000

// nextStrategy returns the index of the strategy to run next: the one that has used the least CPU time so far, as
// estimated by budget, relative to its share.
func (w *worker) nextStrategy() (best int) {
	for i, s := range strategies {
		if s.guided && len(w.corpus) == 0 || s.walks && !w.walks() {
			w.spent[i] = w.spent[0]
		} else if w.spent[i] < w.spent[best] {
			best = i
		}
	}
	return best
}

// charge adds work, the cost of a sequence in units of fuel, to the total of strategy i. The cost is divided by the
// strategy's share, so that a strategy with a larger share gets to run more.
func (w *worker) charge(i int, work uint64) {
	share := strategies[i].share
	if w.Work > w.lastEdge+stallWork {
		share = strategies[i].stalled
	}
	if strategies[i].walks {
		share *= w.walker.shares()
	}
	w.spent[i] += max(work, runner.StepWork) / share
}
