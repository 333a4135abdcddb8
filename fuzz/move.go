package fuzz

import "github.com/lockstep-raft/lockstep/fuzz/sequence"

// waits lets time pass.
type waits struct{}

func (waits) apply(w *walker, _ *turn) (bool, error) {
	if !w.generator.WithProbability(w.style.waits) {
		return false, nil
	}
	return true, w.wait()
}

// upgrades upgrades a canister now and then. If none may be upgraded, the step is a call.
type upgrades struct{}

func (upgrades) apply(w *walker, _ *turn) (bool, error) {
	g := w.generator
	if g.choices[chooseUpgrade] == 0 || !g.WithProbability(1) {
		return false, nil
	}
	if s := g.upgrade(); s.Action != 0 {
		return true, w.happen(s)
	}
	return true, w.callNext()
}

// rests checks the at_rest_* properties in the middle of a walk.
type rests struct{}

func (rests) apply(w *walker, _ *turn) (bool, error) {
	if !w.generator.WithProbability(w.generator.choices[chooseRest]) {
		return false, nil
	}
	return true, w.step(sequence.Step{Action: sequence.Rest})
}

// probes tries variations of a successful call in its place, since a missing check shows only in a call that passes
// all others. It ends with one of the calls that succeeded.
type probes struct{}

func (p probes) apply(w *walker, tn *turn) (_ bool, err error) {
	if tn.last.outcome.hits < rareHits || w.generator.WithProbability(2) {
		tn.last, err = p.probe(w, tn.last)
	}
	return tn.last.failed, err
}

func (probes) probe(w *walker, t tried) (tried, error) {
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
		if d.record(w.generator.valuer, !next.failed); !next.failed && w.generator.WithProbability(50) {
			t = next
		}
	}
	if err := w.undo(); err != nil {
		return t, err
	}
	return w.try(t.call)
}

// overlaps makes a successful call again with only some of its deliveries, so that it is outstanding during the next.
type overlaps struct{}

func (overlaps) apply(w *walker, tn *turn) (bool, error) {
	deliveries := w.Trace.Len() - w.pinned.Trace.Len() - 1
	if deliveries == 0 || !w.generator.WithProbability(w.style.overlaps) {
		return false, nil
	}
	if err := w.undo(); err != nil {
		return true, err
	}
	if err := w.step(tn.last.call.Step); err != nil {
		return true, err
	}
	return true, w.settle(w.generator.IntN(deliveries))
}
