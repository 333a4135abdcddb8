package fuzz

import (
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// maxRemedies limits the remedies that one attempt applies.
const maxRemedies = 8

// remedies gets a call past an error that no variation avoids, by waiting or by calling another method first. Each
// error learns which remedies help, such as a deposit for missing funds.
type remedies struct {
	// learned has an option for each of walker.updates, and a last one for a wait.
	learned sideTable[milestone, slot]
}

func (r *remedies) apply(w *walker, tn *turn) (_ bool, err error) {
	if len(w.updates) == 0 {
		return false, nil
	}
	for n, left := 0, tn.request.depth; err == nil && tn.last.failed && left > 0 && n < maxRemedies; n++ {
		before := tn.last
		if !w.style.insists && w.generator.Float64() > 0.05+3*r.learned.of(before.outcome).total.estimate() {
			break
		}
		tn.last, err = r.remedy(w, before, tn.request)
		if tn.last.outcome == before.outcome && tn.last.closeness <= before.closeness {
			left--
		}
	}
	return !tn.last.failed, err
}

// remedy applies one remedy for the failed call t of an attempt, and then tries that call again. It returns the new
// result if that succeeded or got further. Otherwise it returns t, and mostly undoes the remedy.
func (r *remedies) remedy(w *walker, t tried, of request) (_ tried, err error) {
	g, learned := w.generator, r.learned.of(t.outcome)
	option := learned.choose(g.valuer, remedyPriors(w))
	isWait := option == len(w.updates)
	before, moves := new(w.Save()), w.history
	defer w.hold(before)()

	var applied bool
	if isWait {
		w.pinned = before
		applied, err = w.boundaries.waitFor(t.call)
		if err == nil && !applied && g.WithProbability(30) {
			applied = true
			err = w.wait()
		}
	} else {
		applied, err = w.attempt(request{method: w.updates[option], goal: asGoal(w, t), depth: of.depth - 1})
	}
	next := t
	if err == nil && applied {
		next, err = w.vary(t.call.target, t.call, of.goal)
	}
	if err != nil {
		return t, err
	}

	sameError := next.outcome == t.outcome
	closer := sameError && t.closeness > 0 && next.closeness > 1.02*t.closeness
	helped := !next.failed || next.outcome.fuel > t.outcome.fuel || closer
	if applied || isWait || g.WithProbability(30) {
		// A method that has moved the comparison the wrong way may move it the right way with another argument.
		moved := sameError && next.closeness < 0.98*t.closeness
		learned.record(g.valuer, option, nil, helped || moved && w.style.insists)
	}
	if helped {
		return next, nil
	}

	// Some remedies work only when they are repeated, such as a limited change of a price.
	if sameError && !isWait && g.WithProbability(25) {
		return t, nil
	}
	return t, w.returnTo(before, moves)
}

// remedyPriors returns the priors of the options in remedies.learned.
func remedyPriors(w *walker) []float64 {
	priors := make([]float64, len(w.updates)+1)
	for i, m := range w.updates {
		if !w.Paused(m.Center) {
			priors[i] = float64(min(1+5*w.methods[m.Center].successes, 20)) / 20
		}
	}
	if w.style.delays {
		priors[len(w.updates)] = 2
	}
	return priors
}

// asGoal returns the caller and the values of a failed call, as a model for its remedy.
func asGoal(w *walker, t tried) *history {
	caller := value.Fact{Class: value.Principal, Encoded: value.EncodePrincipal(t.call.Caller)}
	return &history{call: t.call, facts: append(slices.Clip(w.Stats.Messages.Facts(t.call.Arg)), caller, caller)}
}
