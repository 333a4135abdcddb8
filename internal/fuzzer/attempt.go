package fuzzer

import (
	"math/big"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/generate"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/runner"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/value"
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

// try makes the call d. If that fails, try goes back to the state w.pinned.
func (w *walker) try(d *draft) (t tried, err error) {
	c := w.coverage
	c.tracing, c.comparisons, w.checksFrom = true, c.comparisons[:0], 0
	if t.failed, err = w.send(d); err != nil {
		return t, err
	}
	t.call, t.reply, t.outcome = d, w.Watch.Result.Reply, w.outcomeOf(d.target, &w.Watch.Result, t.failed)
	if !t.failed {
		w.findAmountSites(c.comparisons, t)
		t.path, t.gaps = c.path, w.gapsIn(c.comparisons[w.checksFrom:])
		return t, nil
	}
	for _, comparison := range slices.Backward(c.comparisons[:w.checksFrom]) {
		if g, ok := w.gapOf(comparison); ok && !nearlyEqual(comparison) {
			t.closeness = g.closeness
			break
		}
	}
	w.refusal = t.reply
	if err = w.undo(); err == nil && w.reachError(t) {
		t.outcome.call = d
	}
	return t, err
}

// vary tries calls of m until one succeeds, and returns that. If it gives up, it returns the most promising failure.
// The first try is the call first, unless that is nil. Most others vary the most promising call so far. goal is as in
// attempt.
func (w *walker) vary(m *runner.Method, first *draft, goal *history) (best tried, err error) {
	g := w.generator
	w.pinned, w.refusal = new(w.Save()), nil
	var base *draft
	if first != nil {
		if best, err = w.try(first); err != nil || !best.failed {
			return best, err
		}
		base = first
	} else if record := &w.methods[m.Center]; len(record.examples) == 0 && g.WithProbability(50) {
		if known := w.rare(record.outcomes); known != nil && known.call != nil && known.call.target == m {
			base = known.call
		}
	}
	for left := w.tries; left > 0; left-- {
		t, err := w.tryVariation(m, base, best, goal)
		if err != nil {
			return t, err
		}
		d := t.call
		if d == best.call {
			continue
		}
		w.learnLinks(d, !t.failed)
		if !t.failed && d.isTrifling() && (best.call != nil || left > 1) && g.WithProbability(70) {
			d.record(g.valuer, false)
			if err := w.undo(); err != nil {
				return t, err
			}
			continue
		}
		d.record(g.valuer, !t.failed && !d.isTrifling() || t.failed && w.isFrontier(t.outcome) && t.outcome.hits < 500)
		advanced := best.call != nil && (!t.failed || t.outcome.beyond(best.outcome))
		if best.call != nil {
			best.outcome.escapes.add(advanced)
		}
		if !t.failed {
			return t, nil
		}
		if advanced {
			left = w.tries + 1
		}
		if best.call == nil || advanced || t.outcome == best.outcome && t.closeness >= best.closeness &&
			!d.SameCall(&best.call.Step) {
			best = t
		}
		if g.Float64() > 0.2+6*best.outcome.escapes.estimate() {
			break // other arguments seldom avoid this error
		}
		if base = best.call; g.WithProbability(30) {
			base = nil
		}
		if w.Work > w.until {
			return best, runner.ErrCutShort
		}
	}
	return best, nil
}

// tryVariation tries a call of m: the failed call best moved past its check, a variation of base, or a new call. It
// returns best if it generates the same call again.
func (w *walker) tryVariation(m *runner.Method, base *draft, best tried, goal *history) (_ tried, err error) {
	g, examples := w.generator, w.methods[m.Center].examples
	if best.call != nil && g.Float64() < min(0.02+best.outcome.blame.total.estimate(), 0.6) {
		if t, err := w.passCheck(best); err != nil || t.call != best.call {
			return t, err
		}
	}
	var example, d *draft
	if base == nil && len(examples) > 0 && g.WithProbability(w.copies) {
		example = generate.Pick(g, examples)
	}
	if example != nil && example.target == m { // the methods of created canisters share records
		d, err = w.adapted(example, goal)
	} else {
		d, err = w.newDraft(m, base, goal)
	}
	if err != nil || best.call != nil && d.SameCall(&best.call.Step) {
		return best, err
	}
	return w.try(d)
}

// attempt tries to make a successful call of m, and reports whether it did. If no variation of the call succeeds, it
// applies remedies, which nest up to the given depth. goal, if not nil, is the failed call for which this one is a
// remedy.
func (w *walker) attempt(m *runner.Method, goal *history, depth int) (bool, error) {
	g := w.generator
	keys := w.prospectKeys(m)
	first := w.resumed
	w.resumed = nil
	best, err := w.vary(m, first, goal)
	for n, left := 0, depth; err == nil && best.failed && len(w.updates) > 0 && left > 0 && n < maxRemedies; n++ {
		if !w.insists && g.Float64() > 0.05+3*best.outcome.remedies.total.estimate() {
			break
		}
		before := best
		if best, err = w.remedy(best, goal, depth-1); best.outcome == before.outcome &&
			best.closeness <= before.closeness {
			left--
		}
	}
	if err != nil {
		return false, err
	}
	switch w.countAttempt(keys, !best.failed || best.outcome.hits < rareHits); {
	case !best.failed:
		return w.accept(best, goal != nil)
	case goal == nil && g.WithProbability(w.keptFailures): // a refusal can leave changes behind
		err = w.happen(best.call.Step)
	}
	w.methods[m.Center].failures++
	return false, err
}

// accept ends an attempt with the successful call t, and reports whether a successful call remains. It may first push
// one of its integers to a limit, or make the call again without waiting for its end.
func (w *walker) accept(t tried, isRemedy bool) (_ bool, err error) {
	g := w.generator
	if t.outcome.hits < rareHits || g.WithProbability(2) {
		if t, err = w.probe(t); err != nil || t.failed {
			return false, err
		}
	}
	if !isRemedy && g.WithProbability(50) {
		if t, err = w.drift(t); err != nil || t.failed {
			return false, err
		}
	}
	if w.extremes == 100 {
		t, err = w.extreme(t, true)
	} else if isRemedy && w.insists && g.WithProbability(80) || g.WithProbability(w.extremes) ||
		(isRemedy || t.outcome.hits < 4*rareHits) && g.WithProbability(45) {
		t, err = w.extreme(t, false)
	}
	if err != nil || t.failed {
		return false, err
	}
	deliveries := w.Trace.Len() - w.pinned.Trace.Len() - 1
	if w.succeeded(t); isRemedy {
		return true, nil
	}
	if deliveries == 0 || !g.WithProbability(w.overlaps) {
		if g.WithProbability(30) {
			err = w.look()
		}
		return true, err
	}
	if err = w.undo(); err == nil {
		err = w.step(t.call.Step)
	}
	if err != nil {
		return false, err
	}
	return true, w.settle(g.IntN(deliveries))
}

// rareHits is the number of hits below which an outcome counts as rare.
const rareHits = 16

// maxExamples limits methodRecord.examples.
const maxExamples = 12

// extend adds a successful call to the history, and returns the values in its reply.
func (w *walker) extend(t tried) []value.Fact {
	reply := w.Stats.Messages.Facts(t.reply)
	w.history = &history{call: t.call, facts: w.placedFacts(t.call, reply), gaps: t.gaps, path: t.path, trace: w.Trace,
		situation: w.afterCall(t), older: w.history, length: w.history.len() + 1}
	return reply
}

// succeeded adds a successful call to the history, and counts its milestones.
func (w *walker) succeeded(t tried) {
	g, record := w.generator, &w.methods[t.call.target.Center]
	reply := w.extend(t)
	if record.depth == 0 || w.history.length < record.depth {
		record.depth = w.history.length
	}
	if !w.replaying {
		record.successes++
		for _, c := range t.call.decisions {
			if c.class == value.Integer && candid.Integer(c.at.kind, c.encoded).Cmp(big.NewInt(100*trifle)) > 0 {
				c.slot.large = true
			}
		}
		known := func(d *draft) bool { return d.SameCall(&t.call.Step) }
		switch {
		case len(t.call.decisions) == 0 || t.call.isTrifling() || slices.ContainsFunc(record.examples, known):
		case len(record.examples) < maxExamples:
			record.examples = append(record.examples, t.call)
		case g.WithProbability(25):
			record.examples[g.IntN(maxExamples)] = t.call
		}
	}
	for i := range w.methods {
		if m := &w.methods[i]; m.failures > 0 && g.WithProbability(50) {
			m.failures--
		}
	}
	w.reach(t.outcome)
	w.reach(w.milestones.find(kindPath, value.Mix(value.Mix(0, uint64(t.call.target.Center)), uint64(t.path))))
	w.notePair()
	w.notePeaks(t.call, reply)
	w.noteGaps()
}

// play makes the move d as it is, and reports whether it succeeded.
func (w *walker) play(d *draft) (bool, error) { return w.playMove(d, false) }

// playMove is like play. If greedy is set, it raises an amount of the call to its limit, and counts that as a new call.
func (w *walker) playMove(d *draft, greedy bool) (bool, error) {
	if d.target == w.event {
		return true, w.happen(d.Step)
	}
	defer func(was bool) { w.replaying = was }(w.replaying)
	w.pinned, w.replaying = new(w.Save()), w.replaying || !greedy
	t, err := w.try(d)
	if greedy && err == nil && !t.failed {
		t, err = w.extreme(t, true)
	}
	if err != nil || t.failed {
		return false, err
	}
	w.succeeded(t)
	return true, nil
}

func (w *walker) observe(query *draft) error {
	reply, err := w.askQuery(query)
	if len(reply) > 0 {
		w.Values = w.Values.WithMessage(w.Watch.Result.Reply)
		w.notePeaks(query, reply)
	}
	return err
}
