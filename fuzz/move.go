package fuzz

import "github.com/lockstep-raft/lockstep/fuzz/sequence"

// These are small heuristics of a walk, which builds a sequence of successful calls (see walk.go). The first three make
// a move other than a call. The last two repeat a successful call in another way. newHeuristics says when each runs.

// waitMove sometimes lets time pass.
type waitMove struct{}

func (waitMove) apply(w *walker, _ *stageContext) (bool, error) {
	if !w.generator.WithProbability(w.profile.waitPercent) {
		return false, nil
	}
	return true, w.wait()
}

// upgradeMove upgrades a canister now and then. If none may be upgraded, the move is a call.
type upgradeMove struct{}

func (upgradeMove) apply(w *walker, _ *stageContext) (bool, error) {
	g := w.generator
	if g.kindWeights[chooseUpgrade] == 0 || !g.WithProbability(1) {
		return false, nil
	}
	if s := g.upgrade(); s.Action != 0 {
		return true, w.applyEvent(s)
	}
	return true, w.callNext()
}

// restMove sometimes drains pending calls and timers, to check the at_rest_* properties in the middle of a walk.
type restMove struct{}

func (restMove) apply(w *walker, _ *stageContext) (bool, error) {
	if !w.generator.WithProbability(w.generator.kindWeights[chooseRest]) {
		return false, nil
	}
	return true, w.step(sequence.Step{Action: sequence.Rest})
}

// successMutator tries mutations of a successful call in its place, since a missing check shows only in a call that
// passes all other checks. It ends with one of the calls that succeeded.
type successMutator struct{}

func (p successMutator) apply(w *walker, sc *stageContext) (_ bool, err error) {
	if sc.last.outcome.hits < rareHits || w.generator.WithProbability(2) {
		sc.last, err = p.tryMutations(w, sc.last)
	}
	return sc.last.failed, err
}

// tryMutations tries up to 12 mutations of the successful call t, each in the state before t.
func (successMutator) tryMutations(w *walker, t tryResult) (tryResult, error) {
	for range min(2*len(t.call.decisions), 12) {
		if err := w.undo(); err != nil {
			return t, err
		}
		d, err := w.drafts.newDraft(t.call.target, t.call, nil)
		if err != nil {
			return t, err
		}
		if d.SameCall(&t.call.Step) {
			continue
		}

		next, err := w.try(d)
		if err != nil {
			return t, err
		}
		d.learnLinks(w.history, !next.failed)
		if d.record(w.generator.valueGenerator, !next.failed); !next.failed && w.generator.WithProbability(50) {
			t = next
		}
	}

	// The state is that of the last mutation, so the chosen call is made once more.
	if err := w.undo(); err != nil {
		return t, err
	}
	return w.try(t.call)
}

// callOverlapper makes a successful call again, but delivers only some of the calls between canisters that it causes.
// The call is then still outstanding during the next one.
type callOverlapper struct{}

func (callOverlapper) apply(w *walker, sc *stageContext) (bool, error) {
	deliveries := w.Trace.Len() - w.pinned.Trace.Len() - 1
	if deliveries == 0 || !w.generator.WithProbability(w.profile.overlapPercent) {
		return false, nil
	}
	if err := w.undo(); err != nil {
		return true, err
	}
	if err := w.step(sc.last.call.Step); err != nil {
		return true, err
	}
	return true, w.deliver(w.generator.IntN(deliveries))
}
