package fuzz

import (
	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
)

// tried is the result of one try of a call.
type tried struct {
	call    *draft
	reply   []byte
	failed  bool
	outcome *milestone
	path    uint32 // see coverage
	gaps    []gap
	// closeness says how nearly a failed call passed its last comparison of amounts, as in gap.
	closeness float64
}

// request describes an attempt to make a successful call.
type request struct {
	method *runner.Method
	// first, if not nil, is the call to try first.
	first *draft
	// goal, if not nil, is the failed call for which this one is a remedy.
	goal *history
	// depth is how deeply remedies may nest.
	depth int
}

// rareHits is the number of hits below which an outcome counts as rare.
const rareHits = 16

// attempt tries to make a successful call, and reports whether it did.
func (w *walker) attempt(r request) (_ bool, err error) {
	// The result counts for the situation before the attempt, which remedies change.
	keys := w.successRates.keys(r.method)

	tn := &turn{request: r}
	tn.last, err = w.vary(r.method, r.first, r.goal)
	if err == nil && tn.last.failed {
		_, err = w.consult(stageBlocked, tn)
	}
	if err != nil {
		return false, err
	}

	w.successRates.count(keys, !tn.last.failed || tn.last.outcome.hits < rareHits)
	if !tn.last.failed {
		return w.accept(tn)
	}

	// A refusal can leave changes behind that only a later call shows, so it sometimes stays in the sequence.
	if r.goal == nil && w.generator.WithProbability(w.style.keptFailures) {
		err = w.happen(tn.last.call.Step)
	}
	w.methods[r.method.Center].failures++
	return false, err
}

// accept ends an attempt whose last call has succeeded, and reports whether a successful call remains.
func (w *walker) accept(tn *turn) (bool, error) {
	if _, err := w.consult(stageAccepted, tn); err != nil || tn.last.failed {
		return false, err
	}
	if err := w.succeeded(tn.last); err != nil {
		return false, err
	}

	// After a remedy, the call that it serves comes next.
	if tn.request.goal != nil {
		return true, nil
	}
	_, err := w.consult(stageFollowUp, tn)
	return true, err
}

// vary tries calls of m until one succeeds, and returns that. If it gives up, it returns the most promising failure.
// first and goal are as in request. Most tries vary the most promising call so far.
func (w *walker) vary(m *runner.Method, first *draft, goal *history) (best tried, err error) {
	g := w.generator
	w.pinned = new(w.Save())
	w.drafts.refusal = nil

	base := first
	if first == nil {
		base = w.milestones.failedCall(m)
	} else if best, err = w.try(first); err != nil || !best.failed {
		return best, err
	}

	for left := w.style.tries; left > 0; left-- {
		t, err := w.tryVariation(m, base, best, goal)
		if err != nil {
			return t, err
		}
		d := t.call
		if d == best.call {
			continue
		}
		d.learnLinks(w.history, !t.failed)

		// A success with a tiny amount leads nowhere, so it is mostly undone. But vary must have a call to return.
		canUndo := best.call != nil || left > 1
		if !t.failed && d.isTrifling() && canUndo && g.WithProbability(70) {
			d.record(g.valuer, false)
			if err := w.undo(); err != nil {
				return t, err
			}
			continue
		}

		// While a method seldom succeeds, reaching its latest check is the only progress that slots can learn from.
		atFrontier := t.failed && t.outcome.isFrontier() && t.outcome.hits < 500
		d.record(g.valuer, !t.failed && !d.isTrifling() || atFrontier)
		advanced := best.call != nil && (!t.failed || t.outcome.beyond(best.outcome))
		if best.call != nil {
			best.outcome.escapes.add(advanced)
		}
		if !t.failed {
			return t, nil
		}

		if advanced {
			left = w.style.tries + 1
		}
		asClose := t.outcome == best.outcome && t.closeness >= best.closeness
		if best.call == nil || advanced || asClose && !d.SameCall(&best.call.Step) {
			best = t
		}

		if g.Float64() > 0.2+6*best.outcome.escapes.estimate() {
			break // other arguments seldom avoid this error
		}
		base = best.call
		if g.WithProbability(30) {
			base = nil
		}
		if w.Work > w.until {
			return best, runner.ErrCutShort
		}
	}
	return best, nil
}

// tryVariation tries a call of m: one that a heuristic derives from the failed call best, a variation of base, or a new
// call. It returns best if it generates the same call again.
func (w *walker) tryVariation(m *runner.Method, base *draft, best tried, goal *history) (_ tried, err error) {
	if best.call != nil {
		tn := &turn{last: best}
		if done, err := w.consult(stageRefused, tn); done || err != nil {
			return tn.last, err
		}
	}

	var example, d *draft
	examples := w.methods[m.Center].examples
	if base == nil && len(examples) > 0 && w.generator.WithProbability(w.style.copies) {
		example = generate.Pick(w.generator, examples)
	}
	if example != nil && example.target == m { // the methods of created canisters share records
		d, err = w.drafts.adapted(example, goal)
	} else {
		d, err = w.drafts.newDraft(m, base, goal)
	}

	if err != nil || best.call != nil && d.SameCall(&best.call.Step) {
		return best, err
	}
	return w.try(d)
}

// try makes the call d. If that fails, try goes back to the state w.pinned.
func (w *walker) try(d *draft) (tried, error) {
	c := w.coverage
	c.tracing = true
	c.comparisons = c.comparisons[:0]
	w.checksFrom = 0
	failed, err := w.send(d)
	if err != nil {
		return tried{failed: failed}, err
	}

	result := &w.Watch.Result
	tn := &turn{last: tried{call: d, reply: result.Reply, failed: failed, path: c.path}}
	tn.last.outcome = w.milestones.outcomeOf(d.target, result, failed)
	if _, err := w.consult(stageTried, tn); err != nil || !failed {
		return tn.last, err
	}

	// Undo first: an error's milestone keeps the state in which the call fails, not the state after it.
	t := tn.last
	w.drafts.refusal = t.reply
	if err = w.undo(); err == nil && w.milestones.reachError(t) {
		t.outcome.call = d
	}
	return t, err
}

// extend adds a successful call to the history.
func (w *walker) extend(t tried) {
	w.history = &history{
		call:      t.call,
		facts:     t.call.placedFacts(w.Stats.Messages, w.ReplyFacts(t.reply)),
		gaps:      t.gaps,
		path:      t.path,
		situation: w.successRates.afterCall(t),
		trace:     w.Trace,
		older:     w.history,
		length:    w.history.len() + 1,
	}
}

// succeeded adds a successful call to the history, learns from it, and counts its milestones.
func (w *walker) succeeded(t tried) error {
	w.extend(t)

	record := &w.methods[t.call.target.Center]
	if record.depth == 0 || w.history.length < record.depth {
		record.depth = w.history.length
	}
	if !w.replaying {
		record.addSuccess(w.generator, t.call)
	}

	// The state has changed, so the methods that have failed may succeed now.
	for i := range w.methods {
		if m := &w.methods[i]; m.failures > 0 && w.generator.WithProbability(50) {
			m.failures--
		}
	}

	w.milestones.reach(t.outcome)
	_, err := w.consult(stageRecorded, &turn{last: t})
	return err
}

// play makes the move d as it is, and reports whether it succeeded.
func (w *walker) play(d *draft) (bool, error) { return w.playMove(d, false) }

// playMove is like play. If greedy is set, it raises an amount of the call to its limit, and counts that as a new call.
func (w *walker) playMove(d *draft, greedy bool) (bool, error) {
	if d.target == w.event {
		return true, w.happen(d.Step)
	}

	defer func(was bool) { w.replaying = was }(w.replaying)
	w.replaying = w.replaying || !greedy
	w.pinned = new(w.Save())
	t, err := w.try(d)
	if greedy && err == nil && !t.failed {
		t, err = pushToLimit(w, t, true)
	}
	if err != nil || t.failed {
		return false, err
	}
	return true, w.succeeded(t)
}
