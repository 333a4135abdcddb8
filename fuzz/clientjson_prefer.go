package fuzz

import (
	"context"
	"errors"

	"github.com/lockstep-raft/lockstep/fuzz/internal/shrink"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// The search makes most calls in Candid, but a Go package's clients send JSON, so a counterexample in JSON is
// preferred. This file has the short extra search with which package shrink tries to reproduce a violation that way.

// jsonSearchWork limits the search for a counterexample in JSON, in units of fuel.
const jsonSearchWork = 2_000_000_000

// jsonSources returns what the search can contribute to shrink.PreferJSON for the violation found.
func (s *search) jsonSources(ctx context.Context, found *runner.Counterexample) shrink.JSONSources {
	writer := s.workers[0].translator.writer
	if writer == nil {
		return shrink.JSONSources{}
	}

	return shrink.JSONSources{Writer: writer, Search: func(small *runner.Counterexample) (*runner.Counterexample, error) {
		s.phase("searching for a counterexample in JSON")
		return s.searchInJSON(ctx, found, small)
	}}
}

// searchInJSON searches for the failure of the counterexample found, with all calls in JSON. small is the shrunk form
// of found. It returns nil if the failure does not occur within jsonSearchWork.
func (s *search) searchInJSON(ctx context.Context,
	found, small *runner.Counterexample) (_ *runner.Counterexample, err error) {
	w, err := s.newWorker(0)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, w.Close()) }()

	w.Focus(found.Key)
	w.Ended = func() bool { return ctx.Err() != nil || w.Work > w.workDeadline || w.Pages > w.basePages+maxPages }
	w.translator.percent, w.translator.freePercent = 100, 100

	// Shrinking may have brought in a value that no client can send in JSON, so the sequence as it was found comes
	// first. The shrunk sequence leads to the state that matters, and has the steps of the workload that it needs.
	for n := 0; w.Work < jsonSearchWork && ctx.Err() == nil; n++ {
		w.workDeadline = w.Work + shortWork
		w.generator.newProfile(0)
		w.translator.values.NewMix()
		switch {
		case n == 0:
			err = w.translator.replay(found.Trace, false)
		case n%8 == 0:
			err = fresh{}.explore(w)
		default:
			err = w.translator.replay(small.Trace, true)
		}

		if f, failed := errors.AsType[*runner.Counterexample](err); failed {
			return f, nil
		}
		if err != nil && err != runner.ErrCutShort {
			return nil, err
		}
	}
	return nil, nil
}

// replay applies a sequence with its calls in JSON, and then a few generated steps.
func (t *jsonTranslator) replay(trace *sequence.Trace, vary bool) error {
	w := t.w
	err := w.goTo(nil, w.base)
	for _, s := range trace.Steps() {
		if m := w.methodOf(&s); m != nil && s.Action == sequence.Call && s.Translated() == nil {
			t.translate(&s, m, vary)
		}
		if err == nil {
			err = w.step(s)
		}
	}
	if err != nil {
		return err
	}
	return w.endSequence(w.generator.LogUniform(1, 8))
}
