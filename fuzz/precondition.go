package fuzz

import (
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// maxSetupMoves limits the setup moves that one attempt makes.
const maxSetupMoves = 8

// preconditionSolver is the heuristic of a walk (see walk.go) that gets a call past an error which no mutation of the
// call avoids. It first makes a setup move: a wait, or a call of another method. For each error it learns which setup
// moves help, such as a deposit for missing funds.
type preconditionSolver struct {
	// learned has a decision point for each error. That has an option for each of walker.updates, and a last one for a
	// wait.
	learned sideTable[milestone, decisionPoint]
}

func (r *preconditionSolver) apply(w *walker, sc *stageContext) (_ bool, err error) {
	if len(w.updates) == 0 {
		return false, nil
	}

	// Only a setup move that brings no progress counts against left. An error that setup moves seldom fix gets few.
	for n, left := 0, sc.request.setupDepth; err == nil && sc.last.failed && left > 0 && n < maxSetupMoves; n++ {
		before := sc.last
		if w.generator.Float64() > 0.05+3*r.learned.of(before.outcome).total.estimate() {
			break
		}
		sc.last, err = r.trySetup(w, before, sc.request)
		if sc.last.outcome == before.outcome && sc.last.closeness <= before.closeness {
			left--
		}
	}
	return !sc.last.failed, err
}

// trySetup makes one setup move for the failed call t of an attempt, and then tries that call again. It returns the new
// result if the call succeeded or got further. Otherwise it returns t, and mostly undoes the setup move.
func (r *preconditionSolver) trySetup(w *walker, t tryResult, of attemptRequest) (_ tryResult, err error) {
	g, learned := w.generator, r.learned.of(t.outcome)
	option := learned.choose(g.valueGenerator, setupPriors(w))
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
		applied, err = w.attempt(attemptRequest{method: w.updates[option], blocked: asDonor(w, t),
			setupDepth: of.setupDepth - 1})
	}
	next := t
	if err == nil && applied {
		next, err = w.tryUntilSuccess(t.call.target, t.call, of.blocked)
	}
	if err != nil {
		return t, err
	}

	// An error that needs more fuel comes from a later check.
	sameError := next.outcome == t.outcome
	closer := sameError && t.closeness > 0 && next.closeness > 1.02*t.closeness
	helped := !next.failed || next.outcome.fuel > t.outcome.fuel || closer
	if applied || isWait || g.WithProbability(30) {
		learned.record(g.valueGenerator, option, nil, helped)
	}
	if helped {
		return next, nil
	}

	// Some setup calls work only when they are repeated, such as a limited change of a price.
	if sameError && !isWait && g.WithProbability(25) {
		return t, nil
	}
	return t, w.returnTo(before, moves)
}

// setupPriors returns the prior weights of the options in preconditionSolver.learned. They favor methods that succeed.
func setupPriors(w *walker) []float64 {
	priors := make([]float64, len(w.updates)+1)
	for i, m := range w.updates {
		if !w.Paused(m.Center) {
			priors[i] = float64(min(1+5*w.methods[m.Center].successes, 20)) / 20
		}
	}
	if w.profile.allowsSetupWaits {
		priors[len(w.updates)] = 2
	}
	return priors
}

// asDonor returns the caller and the values of the failed call t as a move, from which a setup call can copy values.
func asDonor(w *walker, t tryResult) *history {
	caller := value.Fact{Class: value.Principal, Encoded: value.EncodePrincipal(t.call.Caller)}
	return &history{call: t.call, facts: append(slices.Clip(w.Stats.Messages.Facts(t.call.Arg)), caller, caller)}
}
