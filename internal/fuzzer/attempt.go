package fuzzer

import (
	"slices"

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

// checks says after which steps a walk checks the invariants. A check takes about as long as a call. Refusals are
// checked like successes, since they can leave changes behind.
type checks uint8

const (
	checkAlways  checks = iota
	checkNovel          // only after steps that reach new code: the steps are measured, or lead up to another
	checkNothing        // the steps were checked before, or are undone at once
)

func (w *walker) skipsChecks() bool {
	c := w.coverage
	w.checksFrom = len(c.comparisons)
	if w.checks == checkNovel {
		c.tracing = c.tracing && c.novelty == nothingNew // the invariants' comparisons are not wanted
		return c.novelty == nothingNew
	}
	return w.checks == checkNothing
}

// setChecks sets w.checks, and returns a function that restores it.
func (w *walker) setChecks(c checks) (restore func()) {
	was := w.checks
	w.checks = c
	return func() { w.checks = was }
}

// send applies the call d and the deliveries that follow, and reports whether it failed.
func (w *walker) send(d *draft) (failed bool, err error) {
	center := d.target.Center
	defer func() { w.coverage.tracing, w.coverage.method = false, 0 }()
	if w.Paused(center) {
		return true, runner.ErrCutShort
	}
	before := w.Stats.Centers[center].Succeeded
	w.Watch, w.coverage.path, w.coverage.method = runner.Watch{Center: center}, 0, 1<<(center%32)
	if err = w.step(d.Step); err == nil && !d.target.Query {
		err = w.settle(maxSettle)
	}
	return w.Stats.Centers[center].Succeeded == before, err
}

// askQuery runs a query, and returns the values in its reply. It leaves the sequence as it was, since a query changes
// nothing.
func (w *walker) askQuery(query *draft) ([]value.Fact, error) {
	if w.Paused(query.target.Center) {
		return nil, nil
	}
	before := w.Position
	failed, err := w.send(query)
	if err != nil {
		return nil, err
	}
	w.Position = before
	// A lookup that finds nothing has the wrong argument.
	reply := w.Stats.Messages.Facts(w.Watch.Result.Reply)
	failed = failed || len(reply) == 0
	query.record(w.generator.valuer, !failed)
	w.learnLinks(query, !failed)
	return reply, nil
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

// undoWork is the cost of going back one call (see budget), which restores far fewer pages than other restores.
const undoWork = 40_000

// undo goes back to the state w.pinned.
func (w *walker) undo() error {
	err := w.goTo(w.pinned.Trace, w.pinned)
	w.Work -= runner.RestoreWork - undoWork
	return err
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

// maxRemedies limits the remedies that one attempt applies.
const maxRemedies = 8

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

// remedy waits or calls another method, and then tries the failed call t again. It returns the new result if that
// succeeded or got further. Otherwise it returns t, and mostly undoes the remedy. Each error learns which remedies
// help, such as a deposit for missing funds.
func (w *walker) remedy(t tried, goal *history, depth int) (_ tried, err error) {
	g, remedies := w.generator, &t.outcome.remedies
	priors := make([]float64, len(w.updates)+1) // the last option is a wait
	for i, m := range w.updates {
		if r := &w.methods[m.Center]; !w.Paused(m.Center) {
			priors[i] = float64(min(1+5*r.successes, 20)) / 20
		}
	}
	if w.delays {
		priors[len(w.updates)] = 2
	}
	option, applied := remedies.choose(g.valuer, priors), true
	before, calls := new(w.Save()), w.history
	w.nested = append(w.nested, before)
	defer func() { w.nested = w.nested[:len(w.nested)-1] }()
	if option == len(w.updates) {
		w.pinned = before
		if applied, err = w.waitFor(t.call); err == nil && !applied && g.WithProbability(30) {
			applied, err = true, w.wait()
		}
	} else {
		applied, err = w.attempt(w.updates[option], w.asGoal(t), depth)
	}
	next := t
	if err == nil && applied {
		next, err = w.vary(t.call.target, t.call, goal)
	}
	if err != nil {
		return t, err
	}
	helped := !next.failed || next.outcome.fuel > t.outcome.fuel ||
		next.outcome == t.outcome && t.closeness > 0 && next.closeness > 1.02*t.closeness
	if applied || option == len(w.updates) || g.WithProbability(30) {
		// A method that has moved the comparison the wrong way may move it the right way with another argument.
		moved := next.outcome == t.outcome && next.closeness < 0.98*t.closeness
		remedies.record(g.valuer, option, nil, helped || moved && w.insists)
	}
	if helped {
		return next, nil
	}
	// Some remedies work only when they are repeated, such as a limited change of a price.
	if next.outcome == t.outcome && option < len(w.updates) && g.WithProbability(25) {
		return t, nil
	}
	w.history = calls
	return t, w.goTo(before.Trace, before)
}

// asGoal returns the caller and the values of a failed call, as a model for its remedy.
func (w *walker) asGoal(t tried) *history {
	caller := value.Fact{Class: value.Principal, Encoded: value.EncodePrincipal(t.call.Caller)}
	return &history{call: t.call, facts: append(slices.Clip(w.Stats.Messages.Facts(t.call.Arg)), caller, caller)}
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

// probe tries variations of the successful call t in its place, since a missing check shows only in a call that passes
// all others. It ends with one of the calls that succeeded.
func (w *walker) probe(t tried) (tried, error) {
	for range min(2*len(t.call.decisions), 12) {
		if err := w.undo(); err != nil {
			return t, err
		}
		d, err := w.newDraft(t.call.target, t.call, nil)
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
		w.learnLinks(d, !next.failed)
		if d.record(w.generator.valuer, !next.failed); !next.failed && w.generator.WithProbability(50) {
			t = next
		}
	}
	if err := w.undo(); err != nil {
		return t, err
	}
	return w.try(t.call)
}
