package fuzz

import (
	"math"
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// These heuristics choose where a walk begins (see walk.go), and what it does first. A walk that does not begin at the
// initial state mostly begins at a milestone: a saved state, with the history of moves that led to it.

// startAfterRefusal starts a walk with a refused call that is not undone. A change that the call has left behind may
// show only in later calls, so the walk often repeats its history with the greatest amounts.
type startAfterRefusal struct{}

func (s startAfterRefusal) apply(w *walker, sc *stageContext) (bool, error) {
	if !w.generator.WithProbability(8) {
		return false, nil
	}
	sc.length = w.generator.LogUniform(2, 8)
	return true, s.begin(w)
}

// begin goes to the milestone of an error, preferably a deep and rare one, and makes its failing call.
func (startAfterRefusal) begin(w *walker) error {
	m := w.milestones.pickWeighted(w.milestones.byKind[kindOutcome], func(m *milestone) float64 {
		if !m.failed || m.call == nil {
			return 0
		}
		return m.score * m.score / math.Sqrt(float64(20+m.hits))
	})
	if m == nil {
		return w.beginAtStart()
	}
	w.actors = m.actors
	w.callAsActors()
	if _, err := w.runHeuristics(stageShorten, &stageContext{from: m, urgent: true}); err != nil {
		return err
	}

	moves := m.history.moves()
	err := w.returnTo(m.state, m.history)
	if err == nil {
		err = w.applyEvent(m.call.Step)
	}
	if err != nil || len(moves) == 0 || w.generator.WithProbability(40) {
		return err
	}

	// Repeat up to five of the last moves, with the greatest amounts that succeed.
	r := newReplay(w)
	r.greedy = true
	r.repairPercent = 100
	return r.run(moves[len(moves)-w.generator.LogUniform(1, min(len(moves), 5)):])
}

// startAtMilestone starts a walk at the milestone that was picked for it, if any.
type startAtMilestone struct{}

func (startAtMilestone) apply(w *walker, sc *stageContext) (bool, error) {
	g, m := w.generator, sc.from
	if m == nil {
		return false, nil
	}
	sc.length = g.LogUniform(2, 8)
	m.picks++
	w.actors = m.actors
	if _, err := w.runHeuristics(stageShorten, sc); err != nil {
		return true, err
	}

	if len(w.actors) < 5 && g.WithProbability(25) {
		w.actors = append(slices.Clip(w.actors), generate.Pick(g, w.Users[:4]).Principal)
	}
	w.callAsActors()

	resumed, err := w.runHeuristics(stageResume, sc)
	if err == nil && !resumed {
		err = w.returnTo(m.state, m.history)
	}
	return true, err
}

// startInCorpus starts a walk with the calls and waits of one of the latest sequences that reached new code, which may
// be another strategy's.
type startInCorpus struct{}

func (s startInCorpus) apply(w *walker, _ *stageContext) (bool, error) {
	if len(w.corpus) == 0 || !w.generator.WithProbability(15) {
		return false, nil
	}
	return true, s.begin(w)
}

// begin plays the updates, waits and upgrades of a recent corpus entry as the first moves of the walk.
func (startInCorpus) begin(w *walker) error {
	e, skip := w.corpus[0], w.generator.LogUniform(1, 16)
	for i := len(w.corpus) - 1; i >= 0 && skip > 0; i-- {
		if c := w.corpus[i]; c.novelty == newEdge && w.lengthOf(c.trace) <= maxMilestoneSteps {
			e, skip = c, skip-1
		}
	}

	w.actors = [][]byte{w.Users[0].Principal, w.Users[1].Principal}
	for t := e.trace; t != nil && len(w.actors) < 5; t = t.Before {
		if t.Action == sequence.Call {
			w.actors = append(w.actors, t.Caller)
		}
	}

	err := w.replayTo(nil)
	labels := map[int]int{}
	for t := w.base.Trace; t != nil; t = t.Before {
		labels[t.Label] = t.Label
	}
	for _, s := range e.trace.Since(w.base.Trace.Len()) {
		// A walk plays a call again in other sequences, so the call can have neither a label nor references.
		s.References = sequence.Relabeled(s.References, labels)
		w.Resolve(&s)
		labels[s.Label] = w.Labels + 1
		s.Label, s.References = 0, nil

		switch m := w.methodOf(&s); {
		case err != nil || s.Times > 0:
		case s.Action == sequence.Wait || s.Action == sequence.Upgrade:
			err = w.applyEvent(s)
		case s.Action == sequence.Call && m != nil && !m.Query:
			_, err = w.play(&callDraft{Step: s, target: m})
		}
	}
	return err
}
