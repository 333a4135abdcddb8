package fuzzer

import (
	"slices"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/value"
)

// maxRemedies limits the remedies that one attempt applies.
const maxRemedies = 8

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
