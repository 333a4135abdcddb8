package fuzzer

import (
	"slices"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/generate"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/runner"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
)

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

// leastWalked is the number of update methods from which the strategy walk runs.
const leastWalked = 3

// walks reports whether the strategy walk runs now. The others have the start of a search to themselves, since they
// find shallow bugs sooner.
func (w *worker) walks() bool {
	return w.saves() && len(w.walker.updates) >= leastWalked && w.Work > 2*stallWork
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

// opening runs a worker's first sequence: it checks the initial state, drains all pending calls and timers, and
// upgrades each canister once.
func (w *worker) opening() error {
	if err := w.Begin(); err != nil {
		return err
	}
	if err := w.step(sequence.Step{Action: sequence.Rest}); err != nil {
		return err
	}
	return w.upgradeAll()
}

// upgradeAll upgrades every eligible canister. Each upgrade gets its full fuel limit if the search's budget allows.
func (w *worker) upgradeAll() error {
	w.RetryFullFuel, w.until = true, 1<<62
	for _, a := range w.Apps {
		if c := w.Named(a.Name); c != nil && w.ShouldUpgrade(a, c) {
			if err := w.step(sequence.Step{Action: sequence.Upgrade, Canister: a.Name}); err != nil {
				return err
			}
		}
	}
	return nil
}

// replaySeed applies a sequence from the corpus folder or the workload, omitting disabled faults.
func (w *worker) replaySeed(steps []sequence.Step) error {
	if err := w.goTo(nil, &w.First); err != nil {
		return err
	}
	steps = slices.DeleteFunc(slices.Clone(steps), func(s sequence.Step) (off bool) {
		sequence.FaultsOf(&s, func(f sequence.Fault) { off = off || w.Config.Off.Has(f) })
		return off
	})
	return w.steps(append(steps, sequence.Step{Action: sequence.Rest}))
}

// random applies n generated steps.
func (w *worker) random(n int) error {
	for range n {
		if err := w.step(w.generator.next()); err != nil {
			return err
		}
	}
	return nil
}

// finish ends a sequence: it applies n generated steps, and then drains all pending calls and timers and checks the
// at_rest_* properties.
func (w *worker) finish(n int) error {
	if err := w.random(n); err != nil {
		return err
	}
	return w.step(sequence.Step{Action: sequence.Rest})
}

// start begins a sequence at the initial state with n generated steps, and upgradeOlder.
func (w *worker) start(n int) error {
	w.generator.newProfile(0)
	if err := w.goTo(nil, &w.First); err != nil {
		return err
	}
	if err := w.random(n); err != nil {
		return err
	}
	return w.upgradeOlder(w.step)
}

// upgradeOlder usually upgrades each canister that still runs its older version, since only the version under test has
// its properties checked. apply applies a step.
func (w *worker) upgradeOlder(apply func(sequence.Step) error) (err error) {
	for _, a := range w.Apps {
		if c := w.Named(a.Name); err == nil && c != nil && a.Release(c.Module) != a.Last && w.ShouldUpgrade(a, c) &&
			w.generator.WithProbability(70) {
			err = apply(sequence.Step{Action: sequence.Upgrade, Canister: a.Name})
		}
	}
	return err
}

// fresh is the strategy that generates a sequence from the initial state, without guidance.
func (w *worker) fresh() error {
	n := w.generator.LogUniform(8, 250)
	err := w.start(n / 2)
	if err == nil {
		err = w.finish(n / 2)
	}
	if n <= solveLength {
		w.latest = w.Trace
	}
	return err
}

// pickEntry returns a random entry of the corpus. It prefers entries that reached a new coverage edge, are short, or
// have seldom been picked.
func (w *worker) pickEntry() *entry {
	score := func(e *entry) int {
		s := (e.picks + 1) * (20 + min(e.trace.Size(), 200))
		if e.after == nil {
			s *= 1 + e.trace.Size()/50
		}
		if e.novelty == newEdge {
			return s
		}
		return 4 * s
	}
	best := generate.Pick(w.generator, w.corpus)
	for range 4 {
		if e := generate.Pick(w.generator, w.corpus); score(e) < score(best) {
			best = e
		}
	}
	best.picks++
	return best
}

// extend is the strategy that picks a sequence from the corpus and appends generated steps to it.
func (w *worker) extend() error {
	e := w.pickEntry()
	w.generator.newProfile(0)
	if err := w.goTo(e.trace, e.after); err != nil {
		return err
	}
	return w.finish(w.generator.LogUniform(4, 60))
}

// split restores the state before one of the last calls of a corpus entry, and returns the steps from that call on.
// It returns no steps if the entry's last solveLength steps have no suitable call.
func (w *worker) split(e *entry) ([]sequence.Step, error) {
	var calls []*sequence.Trace
	for t := e.trace; t != nil && len(calls) < 8 && e.trace.Len()-t.Len() < solveLength; t = t.Before {
		if t.Times > solveLength {
			break
		}
		if t.Action == sequence.Call {
			calls = append(calls, t)
		}
	}
	if len(calls) == 0 {
		return nil, nil
	}
	call, saved := calls[0], e.beforeCall
	if e.trace.Size() <= 2*solveLength && w.generator.WithProbability(40) {
		call = generate.Pick(w.generator, calls)
	}
	if saved != nil && saved.Trace != call.Before {
		saved = nil
	}
	return e.trace.Since(call.Before.Len()), w.goTo(call.Before, saved)
}

// methodOf returns the method that a call would reach now, or nil.
func (w *worker) methodOf(s *sequence.Step) *runner.Method {
	if release := w.ReleaseOf(w.Named(s.Canister)); release != nil {
		return release.ByName[s.Method]
	}
	return nil
}

// mutate is the strategy that reruns a sequence from the corpus with one call changed, and then appends generated
// steps. The call gets another caller or a mutated argument, or is sent twice.
func (w *worker) mutate() error {
	g := w.generator
	g.newProfile(0)
	steps, err := w.split(w.pickEntry())
	if err != nil || len(steps) == 0 {
		return err
	}
	call := &steps[0]
	switch m := w.methodOf(call); {
	case m == nil || w.Paused(m.Center):
		return nil
	case g.WithProbability(15):
		call.Caller = generate.Pick(g, g.allCallers)
	case g.WithProbability(20): // the same call twice, before the first has ended
		again := *call
		again.Label = steps[len(steps)-1].Label + 1
		steps = slices.Insert(steps, 1, again)
	default:
		call.Arg = g.Mutated(&m.Signature, call.Arg)
	}
	if err := w.steps(steps); err != nil {
		return err
	}
	return w.finish(g.LogUniform(1, 16))
}
