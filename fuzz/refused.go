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

// The search sends Candid, so it can pass values that the program's JSON unmarshalers refuse, and that no client could
// send. A failure that needs such a value is only a warning. But it has ended the search, and a real bug may have the
// same key. So a second search follows, whose runners skip every call with such a value. Whatever that search finds is
// a violation. The first search asks the module about no value, since asking costs more than a call.

// firstFindings holds what a second search takes over from the first.
type firstFindings struct {
	// warnings are the violations that have a refused value, now as warnings.
	warnings []*runner.Failure
	// steps has the sequence of each warning twice: shrunk, and as it was found.
	steps [][]sequence.Step
	// others are the remaining violations: further ones of Options.KeepGoing, violations in guessed getters, and field
	// differences.
	others []*runner.Failure
}

// findRefusals classifies the result's violations. It returns nil unless one of them has a refused value.
func (s *search) findRefusals(result *runner.Result) (*firstFindings, error) {
	found := &firstFindings{}
	for _, v := range result.Violations {
		if err := s.classifyViolation(v, found); err != nil {
			return nil, err
		}
	}

	if found.warnings == nil {
		return nil, nil
	}
	return found, nil
}

// classifyViolation adds v to found.warnings if it has a refused value, and otherwise to found.others.
func (s *search) classifyViolation(v *runner.Failure, found *firstFindings) error {
	w, origin := s.workers[0], s.unshrunk[v]
	shrunk, err := w.Parse("the saved sequence", v.Text)
	if err != nil {
		return err
	}
	clause, err := w.RefusedValueAtStart(shrunk.Steps)
	if err != nil {
		return err
	}

	// Shrinking may have brought in the refused value, so the sequence as it was found must have one too.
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

// repeatRefusals runs the failures of the first search as seeds, since a sequence may have a refused value without
// needing it.
func (w *worker) repeatRefusals() (err error) {
	w.seedsAreUnsaved = true
	defer func() { w.seedsAreUnsaved = false }()

	// There is no limit on work: asking the module about values adds work, and must not end a seed before its failure.
	seeds := w.search.firstSearch.steps
	for i := 0; i < len(seeds) && err == nil && !w.done(); i++ {
		err = w.runSequence(1<<62, func() error { return w.replaySeed(seeds[i]) })
	}
	return err
}

// withoutRefused prepares the call s for twins, whose runners skip nothing. If w would skip s for a refused value, the
// result is in JSON.
func (w *worker) withoutRefused(s sequence.Step) sequence.Step {
	if !w.SkipsRefused {
		return s
	}
	if clause, _ := w.RefusedValue(s); clause != nil { // a failure of the host recurs in the next step
		w.translator.translate(&s, w.methodOf(&s), true)
	}
	return s
}

// searchWithoutRefused runs the second search. That gets all of Options.Steps again, and the rest of Options.Duration,
// but at least a quarter. spent is the time of the first search.
func (s *search) searchWithoutRefused(ctx context.Context, found *firstFindings,
	spent time.Duration) (*runner.Result, error) {
	o := s.options
	if o.Duration > 0 {
		o.Duration = max(o.Duration-spent, o.Duration/searchTimeDivisor, 1)
	}

	// The files that the first search has saved may have refused values too, which a chaos run's clients would send.
	for _, path := range s.added {
		_ = os.Remove(path) // if the folder is not writable, the second search says so
	}

	second := newSearch(s.target, o, s.listener)
	second.firstSearch = found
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
func (s *search) skipsRefused() bool { return s.firstSearch != nil }

// addTo adds the findings of the first search to the result of the second, unless the result has them already. found
// may be nil.
func (found *firstFindings) addTo(result *runner.Result) {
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
