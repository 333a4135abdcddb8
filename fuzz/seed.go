package fuzz

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// Before a worker searches, it runs the workload, which is the user's list of messages that prepare the state, and the
// seeds from the corpus folder. All its other sequences begin with the workload's steps, so a saved sequence can be
// replayed without the workload.

// runSeeds runs the opening sequence, the workload, the recorded logs and the seeds. They come first so that their
// coverage does not count as new when a strategy reaches it again.
func (w *worker) runSeeds(seeds [][]sequence.Step) error {
	w.seeding = true
	defer func() { w.seeding = false }()

	prepared := messageSteps(w.Target)
	w.withoutWorkload = len(prepared) > 0
	err := w.runSequence(1<<62, w.runOpening)
	if err == nil && len(prepared) > 0 && !w.done() {
		err = w.runSequence(1<<62, func() error { return w.runWorkload(prepared) })
	}
	w.withoutWorkload = false

	if err == nil && !w.isNativeWorker() {
		err = w.mixer.seed(w)
	}
	if err == nil && !w.isNativeWorker() && w.SkipsRefused {
		err = w.repeatRefusals()
	}
	for i := 0; i < len(seeds) && err == nil && !w.done(); i++ {
		err = w.runSequence(seedWork, func() error { return w.replaySeed(seeds[i]) })
	}
	return err
}

// changeActions maps the workload's messages that are not calls to their steps.
var changeActions = map[fsm.Kind]sequence.Action{fsm.KindStop: sequence.Stop, fsm.KindStart: sequence.Start,
	fsm.KindUpgrade: sequence.Upgrade}

// messageSteps converts Config.Messages to a sequence of steps. Each message completes, with all calls that it causes,
// before the next is sent.
func messageSteps(t *runner.Target) (steps []sequence.Step) {
	for _, m := range t.Config.Messages {
		s := sequence.Step{Action: changeActions[m.Change], Canister: m.Canister}
		if m.Change == 0 {
			s = sequence.Step{Action: sequence.Call, Caller: m.Caller, Canister: m.Canister, Method: m.Method,
				Arg: m.Arg, Times: 1}
			if s.Caller == nil {
				s.Caller = t.Owner()
			}
		}
		if s.Action != 0 {
			steps = append(steps, s)
		}
	}
	return steps
}

// runWorkload applies the steps of the workload, and makes the state after them w.base. It then tests that state as
// runOpening does.
func (w *worker) runWorkload(steps []sequence.Step) error {
	// The budget must not cut short a slow message that the user has asked for.
	w.Bounded = false
	defer func() { w.Bounded = true }()

	err := w.goTo(nil, &w.First)
	for _, s := range w.withoutDisabledFaults(steps) {
		// With Options.KeepGoing, a violation must not leave the state half prepared.
		if err == nil {
			err = w.runSequence(1<<62, func() error { return w.step(s) })
		}
	}
	if err != nil {
		return err
	}

	// The prepared state, however large, does not count towards the limit for saved states.
	w.base = new(w.Save())
	w.Collect()
	w.basePages = w.Pages
	w.withoutWorkload = false
	w.addEntry(newEdge, newEdge)

	if err := w.step(sequence.Step{Action: sequence.Rest}); err != nil {
		return err
	}
	return w.upgradeAll()
}

// withoutDisabledFaults returns a copy of steps without the steps that inject a disabled fault.
func (w *worker) withoutDisabledFaults(steps []sequence.Step) []sequence.Step {
	return slices.DeleteFunc(slices.Clone(steps), func(s sequence.Step) (off bool) {
		sequence.FaultsOf(&s, func(f sequence.Fault) { off = off || w.Config.Off.Has(f) })
		return off
	})
}

// replaySeed applies a saved sequence. If the sequence begins with the workload's steps, it resumes after them.
func (w *worker) replaySeed(steps []sequence.Step) error {
	steps = append(w.withoutDisabledFaults(steps), sequence.Step{Action: sequence.Rest})
	prepared := w.Encoded(w.base.Trace.Steps())
	same := func(a, b sequence.Step) bool { return a.Label == b.Label && a.Action == b.Action && a.SameCall(&b) }
	if n := len(prepared); n < len(steps) && slices.EqualFunc(prepared, steps[:n], same) {
		return w.stepsFrom(w.base, steps[n:])
	}

	// The sequence was saved without this workload, so it runs twice. The search may build on it only after the
	// workload, but it may be the user's test of the initial state.
	if err := w.stepsFrom(w.base, sequence.RenumberedAfter(steps, w.base.Labels)); err != nil {
		return err
	}
	w.withoutWorkload = true
	defer func() { w.withoutWorkload = false }()
	return w.stepsFrom(&w.First, steps)
}

func (w *worker) stepsFrom(start *runner.State, steps []sequence.Step) error {
	if err := w.goTo(nil, start); err != nil {
		return err
	}
	return w.steps(steps)
}

// lengthOf returns the number of steps in a sequence after those of the workload.
func (w *worker) lengthOf(t *sequence.Trace) int { return t.Size() - w.base.Trace.Size() }
