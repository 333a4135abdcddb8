package fuzzer

import (
	"math"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/generate"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
)

// beginAfterRefusal starts a walk with a refused call that is not undone. A change that the call has left behind may
// show only in later calls, so the walk often repeats its history with the greatest amounts.
func (w *walker) beginAfterRefusal() error {
	m := w.weightedMilestone(w.milestones.byKind[kindOutcome], func(m *milestone) float64 {
		if !m.failed || m.call == nil {
			return 0
		}
		return m.score * m.score / math.Sqrt(float64(20+m.hits))
	})
	if m == nil {
		return w.beginAtStart()
	}
	w.actors = m.actors
	w.generator.Callers = append(w.generator.Callers[:0], w.actors...)
	if !m.short {
		if err := w.shorten(m); err != nil {
			return err
		}
	}
	moves := m.history.moves()
	w.history = m.history
	err := w.goTo(m.state.Trace, m.state)
	if err == nil {
		err = w.happen(m.call.Step)
	}
	if err != nil || len(moves) == 0 || w.generator.WithProbability(40) {
		return err
	}
	r := w.newReplay()
	r.greedy, r.repairs = true, 100
	return r.run(moves[len(moves)-w.generator.LogUniform(1, min(len(moves), 5)):])
}

// resume starts a walk at the milestone m, or after a rework of its history.
func (w *walker) resume(m *milestone) (err error) {
	g := w.generator
	m.picks++
	if w.actors = m.actors; !m.short && w.shortening < w.Work/shorteningShare {
		if err := w.shorten(m); err != nil {
			return err
		}
	}
	if len(w.actors) < 5 && g.WithProbability(25) {
		w.actors = append(slices.Clip(w.actors), generate.Pick(g, w.Users[:4]).Principal)
	}
	g.Callers = append(g.Callers[:0], w.actors...)
	if m.history != nil && g.WithProbability(50) {
		err = w.rework(m.history)
	} else {
		w.history, err = m.history, w.goTo(m.state.Trace, m.state)
	}
	if err != nil {
		return err
	}
	return w.pursue(m)
}

// beginInCorpus starts a walk with the calls and waits of one of the latest sequences that reached new code, which may
// be another strategy's.
func (w *walker) beginInCorpus() error {
	e, skip := w.corpus[0], w.generator.LogUniform(1, 16)
	for i := len(w.corpus) - 1; i >= 0 && skip > 0; i-- {
		if c := w.corpus[i]; c.novelty == newEdge && c.trace.Size() <= maxResumeLength {
			e, skip = c, skip-1
		}
	}
	w.actors = [][]byte{w.Users[0].Principal, w.Users[1].Principal}
	for t := e.trace; t != nil && len(w.actors) < 5; t = t.Before {
		if t.Action == sequence.Call {
			w.actors = append(w.actors, t.Caller)
		}
	}
	err := w.rewind(nil)
	for _, s := range e.trace.Steps() {
		s.Label = 0
		switch m := w.methodOf(&s); {
		case err != nil || s.Times > 0:
		case s.Action == sequence.Wait || s.Action == sequence.Upgrade:
			err = w.happen(s)
		case s.Action == sequence.Call && m != nil && !m.Query:
			_, err = w.play(&draft{Step: s, target: m})
		}
	}
	return err
}

// pursue begins a walk from the milestone m. After an error, it tries to get that call past it. After a peak or a gap,
// it may search chains, since an amount that is used again may raise the peak.
func (w *walker) pursue(m *milestone) error {
	if !m.failed {
		if m.peak > 0 && w.generator.WithProbability(60) {
			return w.chains(m)
		}
		return nil
	}
	if m.call == nil || w.Paused(m.call.target.Center) {
		return nil
	}
	if m.picks%25 == 0 {
		m.peak = 0 // the closest state may be a dead end
	}
	w.resumed, w.insists = m.call, m.method.successes == 0
	defer func() { w.insists = false }()
	_, err := w.attempt(m.call.target, nil, 2)
	return err
}
