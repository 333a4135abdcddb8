package fuzz

import (
	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
)

// An attempt is how a walk (see walk.go) makes one successful call of a method. It tries a call, undoes the call if the
// application refuses it, and tries a mutation. If all mutations fail, a heuristic may first make a setup call, which
// establishes a missing precondition (see precondition.go).

// tryResult is the result of one try of a call.
type tryResult struct {
	call   *callDraft
	reply  []byte
	failed bool
	// outcome is the milestone for the way in which the call ended, such as one particular error.
	outcome *milestone
	// path identifies the call's path through the code (see coverage.path).
	path uint32
	// distances are the branch distances in the properties after a successful call.
	distances []branchDistance
	// closeness says how nearly a failed call passed its last comparison of amounts, from 0 to 1 (see branchDistance).
	closeness float64
}

// attemptRequest describes an attempt to make a successful call.
type attemptRequest struct {
	method *runner.Method
	// first, if not nil, is the call to try first.
	first *callDraft
	// blocked, if not nil, is the failed call for which this attempt is a setup call.
	blocked *history
	// setupDepth is how deeply setup calls may nest below this attempt.
	setupDepth int
}

// rareHits is the number of hits below which an outcome counts as rare.
const rareHits = 16

// attempt tries to make a successful call, and reports whether it did.
func (w *walker) attempt(r attemptRequest) (_ bool, err error) {
	// The result counts for the state before the attempt, which setup calls change.
	keys := w.successRates.keys(r.method)

	sc := &stageContext{request: r}
	sc.last, err = w.tryUntilSuccess(r.method, r.first, r.blocked)
	if err == nil && sc.last.failed {
		_, err = w.runHeuristics(stageBlocked, sc)
	}
	if err != nil {
		return false, err
	}

	// A rare error counts as a success, since it is progress too.
	w.successRates.count(keys, !sc.last.failed || sc.last.outcome.hits < rareHits)
	if !sc.last.failed {
		return w.accept(sc)
	}

	// A refusal can leave changes behind that only a later call shows, so it sometimes stays in the sequence.
	if r.blocked == nil && w.generator.WithProbability(w.profile.keepFailurePercent) {
		err = w.applyEvent(sc.last.call.Step)
	}
	w.methods[r.method.Center].failures++
	return false, err
}

// accept ends an attempt whose last call has succeeded, and reports whether a successful call remains.
func (w *walker) accept(sc *stageContext) (bool, error) {
	if _, err := w.runHeuristics(stageAccepted, sc); err != nil || sc.last.failed {
		return false, err
	}
	if err := w.succeeded(sc.last); err != nil {
		return false, err
	}

	// After a setup call, the blocked call comes next.
	if sc.request.blocked != nil {
		return true, nil
	}
	_, err := w.runHeuristics(stageFollowUp, sc)
	return true, err
}

// tryUntilSuccess tries calls of m until one succeeds, and returns that call. If it gives up, it returns the most
// promising failure. Most tries mutate the most promising call so far. first and blocked are as in attemptRequest.
func (w *walker) tryUntilSuccess(m *runner.Method, first *callDraft, blocked *history) (best tryResult, err error) {
	g := w.generator
	w.pinned = new(w.Save())
	w.drafts.refusal = nil

	base := first
	if first == nil {
		base = w.milestones.failedCall(m)
	} else if best, err = w.try(first); err != nil || !best.failed {
		return best, err
	}

	for left := w.profile.maxTries; left > 0; left-- {
		t, err := w.tryMutation(m, base, best, blocked)
		if err != nil {
			return t, err
		}
		d := t.call
		if d == best.call {
			continue
		}
		d.learnLinks(w.history, !t.failed)

		// A success with a tiny amount leads nowhere, so it is mostly undone, unless there would be no call to return.
		canUndo := best.call != nil || left > 1
		if !t.failed && d.hasTinyAmount() && canUndo && g.WithProbability(70) {
			d.record(g.valueGenerator, false)
			if err := w.undo(); err != nil {
				return t, err
			}
			continue
		}

		// While a method seldom succeeds, reaching its deepest check is the only progress to learn from.
		atFrontier := t.failed && t.outcome.isFrontier() && t.outcome.hits < 500
		d.record(g.valueGenerator, (!t.failed && !d.hasTinyAmount()) || atFrontier)
		advanced := best.call != nil && (!t.failed || t.outcome.isBeyond(best.outcome))
		if best.call != nil {
			best.outcome.passRate.add(advanced)
		}
		if !t.failed {
			return t, nil
		}

		// Getting past an error earns a new set of tries.
		if advanced {
			left = w.profile.maxTries + 1
		}
		asClose := t.outcome == best.outcome && t.closeness >= best.closeness
		if best.call == nil || advanced || asClose && !d.SameCall(&best.call.Step) {
			best = t
		}

		if g.Float64() > 0.2+6*best.outcome.passRate.estimate() {
			break // other arguments seldom avoid this error
		}
		base = best.call
		if g.WithProbability(30) {
			base = nil
		}
		if w.Work > w.workDeadline {
			return best, runner.ErrCutShort
		}
	}
	return best, nil
}

// tryMutation tries a call of m: a call that a heuristic derives from the failed call best, a mutation of base, or a
// new call. It returns best if it generates the same call again.
func (w *walker) tryMutation(m *runner.Method, base *callDraft, best tryResult,
	blocked *history) (_ tryResult, err error) {
	if best.call != nil {
		sc := &stageContext{last: best}
		if done, err := w.runHeuristics(stageRefused, sc); done || err != nil {
			return sc.last, err
		}
	}

	var example, d *callDraft
	examples := w.methods[m.Center].examples
	if base == nil && len(examples) > 0 && w.generator.WithProbability(w.profile.examplePercent) {
		example = generate.Pick(w.generator, examples)
	}
	if example != nil && example.target == m { // the methods of created canisters share their methodStats
		d, err = w.drafts.adapted(example, blocked)
	} else {
		d, err = w.drafts.newDraft(m, base, blocked)
	}

	if err != nil || best.call != nil && d.SameCall(&best.call.Step) {
		return best, err
	}
	return w.try(d)
}

// try makes the call d. If that fails, try goes back to the state w.pinned.
func (w *walker) try(d *callDraft) (tryResult, error) {
	c := w.coverage
	c.tracing = true
	c.comparisons = c.comparisons[:0]
	w.invariantsFrom = 0
	failed, err := w.send(d)
	if err != nil {
		return tryResult{failed: failed}, err
	}

	result := &w.Watch.Result
	sc := &stageContext{last: tryResult{call: d, reply: result.Reply, failed: failed, path: c.path}}
	sc.last.outcome = w.milestones.outcomeOf(d.target, result, failed)
	if _, err := w.runHeuristics(stageTried, sc); err != nil || !failed {
		return sc.last, err
	}

	// Undo first: an error's milestone keeps the state in which the call fails, not the state after it.
	t := sc.last
	w.drafts.refusal = t.reply
	if err = w.undo(); err == nil && w.milestones.recordErrorHit(t) {
		t.outcome.call = d
	}
	return t, err
}

// addToHistory adds a successful call to the history.
func (w *walker) addToHistory(t tryResult) {
	w.history = &history{
		call:      t.call,
		facts:     t.call.placedFacts(w.Stats.Messages, w.ReplyFacts(t.reply)),
		distances: t.distances,
		path:      t.path,
		state:     w.successRates.afterCall(t),
		trace:     w.Trace,
		older:     w.history,
		length:    w.history.len() + 1,
	}
}

// succeeded adds a successful call to the history, learns from it, and counts its milestones.
func (w *walker) succeeded(t tryResult) error {
	w.addToHistory(t)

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

	w.milestones.recordHit(t.outcome)
	_, err := w.runHeuristics(stageRecorded, &stageContext{last: t})
	return err
}

// play makes the move d as it is, and reports whether it succeeded.
func (w *walker) play(d *callDraft) (bool, error) { return w.playMove(d, false) }

// playMove is like play. If greedy is set, it raises an amount of the call to its limit, and counts the result as a new
// call and not as a replayed one.
func (w *walker) playMove(d *callDraft, greedy bool) (bool, error) {
	if d.target == w.eventMethod {
		return true, w.applyEvent(d.Step)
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
