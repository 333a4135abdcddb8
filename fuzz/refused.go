package fuzz

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// A failure that needs a value which an unmarshaler refuses is only a warning. But it has ended the search, and its key
// may be that of a real bug. So a second search follows, whose runners skip every call with such a value. Whatever
// that finds is a violation. The first search asks the module about no value, since that costs more than a call.

// refusals holds what a second search takes over from the first.
type refusals struct {
	// warnings are the violations that have a refused value, and steps has their sequences.
	warnings []*runner.Failure
	steps    [][]sequence.Step
	// others are the remaining violations: those of Options.KeepGoing, those in guessed getters, and rows.
	others []*runner.Failure
}

// findRefusals returns nil unless one of the result's violations has a refused value.
func (s *search) findRefusals(result *runner.Result) (*refusals, error) {
	found := &refusals{}
	for _, v := range result.Violations {
		if err := s.sortViolation(v, found); err != nil {
			return nil, err
		}
	}

	if found.warnings == nil {
		return nil, nil
	}
	return found, nil
}

// sortViolation adds v to the warnings or to the others.
func (s *search) sortViolation(v *runner.Failure, found *refusals) error {
	w, origin := s.workers[0], s.origins[v]
	shrunk, err := w.Parse("the saved sequence", v.Text)
	if err != nil {
		return err
	}
	clause, err := w.RefusedValueAtStart(shrunk.Steps)
	if err != nil {
		return err
	}

	// Shrinking may have brought in the value, so the failure must have had one before.
	unshrunk := w.Encoded(origin.Trace.Steps())
	if clause != nil {
		before, err := w.RefusedValueAtStart(unshrunk)
		if err != nil {
			return err
		}
		if before == nil {
			clause = nil
		}
	}

	// A file that the user has put into the corpus fails as in a replay.
	isUsers := func(w *worker) bool { return w.failedFiles[origin] != nil && !w.failedFiles[origin].generated }
	if clause == nil || slices.ContainsFunc(s.workers, isUsers) {
		found.others = append(found.others, v)
		return nil
	}
	found.warnings = append(found.warnings, v.AsWarning(clause))
	found.steps = append(found.steps, shrunk.Steps, unshrunk)
	return nil
}

// repeatRefusals runs the failures of the first search, since one may have a refused value without needing it.
func (w *worker) repeatRefusals() (err error) {
	// Their work has no limit: the queries about their values add to it, and must not end one before its failure.
	seeds, before := w.search.refusals.steps, len(w.corpus)
	for i := 0; i < len(seeds) && err == nil && !w.done(); i++ {
		err = w.runSequence(1<<62, func() error { return w.replaySeed(seeds[i]) })
	}

	// Unlike other seeds, these are in no file yet.
	for _, e := range w.corpus[before:] {
		e.seeded = false
	}
	return err
}

// withoutRefused returns a call for twins, whose runners skip nothing. It is in JSON if w would skip it.
func (w *worker) withoutRefused(s sequence.Step) sequence.Step {
	if !w.SkipsRefused {
		return s
	}
	if clause, _ := w.RefusedValue(s); clause != nil { // a failure of the host recurs in the next step
		w.translator.translate(&s, w.methodOf(&s), true)
	}
	return s
}

// searchWithout runs the second search. It has all steps again, and the rest of the time, but at least a quarter.
func (s *search) searchWithout(ctx context.Context, found *refusals, spent time.Duration) (*runner.Result, error) {
	o := s.options
	if o.Duration > 0 {
		o.Duration = max(o.Duration-spent, o.Duration/searchShare, 1)
	}

	// The first search's sequences may have refused values too, which the clients of a chaos run would play.
	for _, path := range s.added {
		_ = os.Remove(path) // if the folder is not writable, the second search says so
	}

	second := newSearch(s.target, o, s.listener)
	second.refusals = found
	second.programs = s.programs
	second.engine = s.engine
	second.files = s.files
	second.recordings = s.recordings
	second.native.takeSources(s.native)
	if err := s.closeWorkers(); err != nil {
		return nil, errors.Join(err, second.closeWorkers())
	}

	result, err := second.run(ctx)
	return result, errors.Join(err, second.closeWorkers())
}

// skipsRefused reports whether s is a second search.
func (s *search) skipsRefused() bool { return s.refusals != nil }

// addTo adds the findings of the first search to the result of the second, unless that has them.
func (found *refusals) addTo(result *runner.Result) {
	if found == nil {
		return
	}

	result.Notes = append(result.Notes, "The search began again, without the values that an unmarshaler refuses.")
	for _, v := range found.others {
		// Result.Arrange joins the failures of a raft.FSM, and keeps the lines of both.
		same := func(other *runner.Failure) bool {
			return other.Problem == v.Problem && other.Subject == v.Subject && slices.Equal(other.Findings, v.Findings)
		}
		if !slices.ContainsFunc(result.Violations, same) {
			result.Violations = append(result.Violations, v)
		}
	}
	for _, w := range found.warnings {
		same := func(v *runner.Failure) bool { return v.Subject == w.Subject && (v.Field == nil || v.Explains(w)) }
		if !slices.ContainsFunc(result.Violations, same) {
			result.Warnings = append(result.Warnings, w)
		}
	}
}
