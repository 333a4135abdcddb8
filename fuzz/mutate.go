package fuzz

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// This file has the three basic strategies, each a way to generate a sequence (see strategy.go), and the steps with
// which most strategies begin and end a sequence.

// fresh is the strategy that generates a random sequence from the initial state, without the corpus.
type fresh struct{ alwaysRunnable }

func (fresh) explore(w *worker) error {
	n := w.generator.LogUniform(8, 250)
	err := w.startSequence(n / 2)
	if err == nil {
		err = w.endSequence(n / 2)
	}
	if n <= solveLength {
		w.latestFresh = w.Trace
	}
	return err
}

// extend is the strategy that picks a sequence from the corpus and appends generated steps to it.
type extend struct{ needsCorpus }

func (extend) explore(w *worker) error {
	e := w.pickEntry()
	w.generator.newProfile(0)
	if err := w.goTo(e.trace, e.after); err != nil {
		return err
	}
	return w.endSequence(w.generator.LogUniform(4, 60))
}

// mutate is the strategy that reruns a sequence from the corpus with one call changed, and then appends generated
// steps. The call gets another caller or a mutated argument, or is sent twice.
type mutate struct{ needsCorpus }

func (mutate) explore(w *worker) error {
	g := w.generator
	g.newProfile(0)
	steps, err := w.rewindToCall(w.pickEntry())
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
	return w.endSequence(g.LogUniform(1, 16))
}

// randomSteps applies n generated steps.
func (w *worker) randomSteps(n int) error {
	for range n {
		if err := w.step(w.generator.next()); err != nil {
			return err
		}
	}
	return nil
}

// endSequence applies n generated steps, and then drains all pending calls and timers and checks the at_rest_*
// properties.
func (w *worker) endSequence(n int) error {
	if err := w.randomSteps(n); err != nil {
		return err
	}
	return w.step(sequence.Step{Action: sequence.Rest})
}

// startSequence goes to w.base with a new profile, applies n generated steps, and then calls upgradeOlder.
func (w *worker) startSequence(n int) error {
	w.generator.newProfile(0)
	if err := w.goTo(nil, w.base); err != nil {
		return err
	}
	if err := w.randomSteps(n); err != nil {
		return err
	}
	return w.upgradeOlder(w.step)
}

// upgradeOlder usually upgrades each canister that still runs its older version, since only the version under test has
// its properties checked. It passes each upgrade step to apply.
func (w *worker) upgradeOlder(apply func(sequence.Step) error) (err error) {
	for _, a := range w.Apps {
		if c := w.Named(a.Name); err == nil && c != nil && a.Release(c.Module) != a.Last && w.ShouldUpgrade(a, c) &&
			w.generator.WithProbability(70) {
			err = apply(sequence.Step{Action: sequence.Upgrade, Canister: a.Name})
		}
	}
	return err
}

// upgradeAll upgrades every eligible canister. Each upgrade gets its full fuel limit if the search's budget allows.
func (w *worker) upgradeAll() error {
	w.RetryFullFuel, w.workDeadline = true, 1<<62
	for _, a := range w.Apps {
		if c := w.Named(a.Name); c != nil && w.ShouldUpgrade(a, c) {
			if err := w.step(sequence.Step{Action: sequence.Upgrade, Canister: a.Name}); err != nil {
				return err
			}
		}
	}
	return nil
}
