package fuzz

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// maxCorpusSteps limits the length of a sequence that is saved to the corpus folder.
const maxCorpusSteps = 2000

// corpusFile is a saved sequence in the corpus folder, which keeps seeds and regression tests between searches.
type corpusFile struct {
	path string
	// saved is the parsed sequence, or nil if the file does not fit the application.
	saved *sequence.Sequence
	// generated is set if a search has saved the file for its coverage, and the file was not edited or renamed since.
	generated bool
	// recorded is set for a recorded log of a raft.FSM.
	recorded bool

	// unrunnable says why the file cannot be judged, or is "".
	unrunnable string
	// unreached is set if a check ran out of time or work before the end of the file.
	unreached bool
}

// readCorpus reads the corpus folder, if there is one, into s.files.
func (s *search) readCorpus() error {
	if s.options.Corpus == "" {
		return nil
	}
	if err := os.MkdirAll(s.options.Corpus, 0o777); err != nil {
		return err
	}
	paths, err := sequence.Files(s.options.Corpus)
	if err != nil {
		return err
	}

	for _, path := range paths {
		if slices.Contains(s.options.JudgedElsewhere, path) {
			continue
		}

		saved, err := s.target.ReadFile(path)
		if _, unreadable := errors.AsType[*fs.PathError](err); unreadable {
			return err
		}
		if err != nil { // the interface may have changed since
			s.files = append(s.files, &corpusFile{path: path, unrunnable: err.Error()})
			continue
		}

		s.target.AddGiven(saved)
		recorded := isRecorded(s.target, saved, path)
		s.files = append(s.files, &corpusFile{path: path, saved: saved, generated: saved.Generated, recorded: recorded})
	}
	return nil
}

// seeds returns the sequences that every worker runs first: the files of the corpus folder, except recorded logs, which
// the mixer runs.
func (s *search) seeds() (seeds [][]sequence.Step) {
	for _, f := range s.files {
		if f.saved != nil && !f.recorded {
			seeds = append(seeds, f.saved.Steps)
		}
	}
	return seeds
}

// saveCorpus writes the sequences that reached new edges to the corpus folder, if there is one. It omits seeds,
// sequences longer than maxCorpusSteps, and prefixes of other sequences.
func (s *search) saveCorpus() error {
	t := s.target
	if s.options.Corpus == "" {
		return nil
	}

	mode := s.corpusMode()
	for _, w := range s.workers {
		entries := slices.DeleteFunc(slices.Clone(w.corpus), func(e *corpusEntry) bool {
			return e.seeded || e.novelty != newEdge || e.trace.Len() > w.base.Trace.Len()+maxCorpusSteps
		})

		// The longest sequences come first, so that their prefixes are marked as written.
		slices.SortStableFunc(entries, func(a, b *corpusEntry) int { return b.trace.Len() - a.trace.Len() })
		written := map[*sequence.Trace]bool{}
		for _, e := range entries {
			if written[e.trace] {
				continue
			}
			for part := e.trace; part != nil; part = part.Before {
				written[part] = true
			}

			text := t.Format(&sequence.Sequence{Steps: sequence.Renumbered(e.trace.Steps())}, nil)
			path := filepath.Join(s.options.Corpus, sequence.GeneratedName(text))
			if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
				s.added = append(s.added, path)
			}
			if err := fsutil.WriteFile(path, text, mode); err != nil {
				return err
			}
		}
	}
	return nil
}

// samples returns the input of Target.FindDecoded: the user's own sequences, and generated sequences that together
// reach all code that the search has reached. The generated sequences are sorted by length.
func (s *search) samples() runner.Samples {
	samples := runner.Samples{Given: [][]sequence.Step{s.workers[0].base.Trace.Steps()}}
	for _, f := range slices.Concat(s.files, s.testLogs()) {
		if f.saved != nil && !f.generated {
			samples.Given = append(samples.Given, f.saved.Steps)
		}
	}

	for _, w := range s.workers {
		samples.Generated = append(samples.Generated, w.latestFresh, w.Trace) // without guidance there are no entries
		for _, e := range w.corpus {
			samples.Generated = append(samples.Generated, e.trace)
		}
	}
	slices.SortStableFunc(samples.Generated, func(a, b *sequence.Trace) int { return a.Size() - b.Size() })
	return samples
}

// corpusEntry is a sequence in a worker's corpus. Its last step reached new coverage.
type corpusEntry struct {
	trace *sequence.Trace
	// after is the saved state after the sequence. It is nil if the state was not saved, or was evicted.
	after *runner.State
	// beforeCall is the saved state before the sequence's last call. It is nil whenever after is.
	beforeCall *runner.State
	// novelty is the new coverage that the last step reached in any code.
	novelty novelty
	// userNovelty is the new coverage that the last step reached in the user's own Go packages.
	userNovelty novelty
	// picks counts how often pickEntry has returned the entry.
	picks int
	// resumed counts how often the strategy typedCalls has started at the entry.
	resumed int
	// variety is the number of different updates of Go packages that have succeeded in the sequence.
	variety int
	// seeded is set if the sequence came from the corpus folder or another seed, and so is not saved again.
	seeded bool
}

// addEntry adds the current sequence to the corpus. In a full corpus it replaces a random entry.
func (w *worker) addEntry(all, own novelty) {
	if w.withoutWorkload {
		return
	}

	e := &corpusEntry{trace: w.Trace, novelty: all, userNovelty: own, seeded: w.seeding && !w.seedsAreUnsaved}
	if w.generator.typed != nil {
		e.variety = w.generator.typed.Variety(w.Calls)
	}
	if w.savesStates() {
		e.after = new(w.Save())
		e.beforeCall = w.beforeCall
	}

	if len(w.corpus) < maxCorpusEntries {
		w.corpus = append(w.corpus, e)
	} else {
		// A strategy may still refer to the old entry, but its pages are no longer kept.
		i := w.generator.IntN(maxCorpusEntries)
		w.corpus[i].after, w.corpus[i].beforeCall = nil, nil
		w.corpus[i] = e
	}
	w.shownEntries.Store(uint64(len(w.corpus)))
	w.latestEntry = e
	w.twins.enqueue(e)

	if e.novelty == newEdge {
		w.workAtLastEdge = w.Work
		for _, notify := range w.onNewEdge {
			notify(e)
		}
	}
}

// pickEntry returns the best of five random corpus entries. It prefers entries that reached a new edge or the user's
// own code, are short, or have seldom been picked.
func (w *worker) pickEntry() *corpusEntry {
	// A lower score is better. An entry without a saved state costs a replay.
	score := func(e *corpusEntry) int {
		s := (e.picks + 1) * (20 + min(w.lengthOf(e.trace), 200))
		if e.after == nil {
			s *= 1 + e.trace.Size()/50
		}
		if e.userNovelty != nothingNew { // libraries have most entries
			s /= 4
		}
		if e.novelty == newEdge {
			return s
		}
		return 4 * s
	}

	best := generate.Pick(w.generator, w.corpus)
	for range 4 {
		if e := generate.Pick(w.generator, w.corpus); score(e) < score(best) {
			best = e
		}
	}
	best.picks++
	return best
}

// rewindToCall restores the state before one of the last calls of a corpus entry, and returns the steps from that call
// on. It returns no steps if the entry's last solveLength steps have no suitable call.
func (w *worker) rewindToCall(e *corpusEntry) ([]sequence.Step, error) {
	var calls []*sequence.Trace
	for t := e.trace; len(calls) < 8 && e.trace.Len()-t.Len() < solveLength; t = t.Before {
		if w.lengthOf(t) <= 0 || t.Times > solveLength {
			break
		}
		if t.Action == sequence.Call {
			calls = append(calls, t)
		}
	}
	if len(calls) == 0 {
		return nil, nil
	}

	// Only the last call has a saved state before it. Any other call needs a replay, so the entry must be short.
	call, saved := calls[0], e.beforeCall
	if w.lengthOf(e.trace) <= 2*solveLength && w.generator.WithProbability(40) {
		call = generate.Pick(w.generator, calls)
	}
	if saved != nil && saved.Trace != call.Before {
		saved = nil
	}
	return e.trace.Since(call.Before.Len()), w.goTo(call.Before, saved)
}
