package fuzzer

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// maxCorpusSteps limits the length of a sequence that is saved to the corpus folder.
const maxCorpusSteps = 2000

// seeds returns the sequences that every worker runs first: the configured messages, then the corpus folder's files.
func (s *search) seeds(result *Result) ([][]step, error) {
	t := s.target
	var seeds [][]step
	if steps := messageSteps(t); len(steps) > 0 {
		seeds = append(seeds, steps)
	}
	if s.options.Corpus == "" {
		return seeds, nil
	}
	if err := os.MkdirAll(s.options.Corpus, 0o777); err != nil {
		return nil, fmt.Errorf("corpus: %w", err)
	}
	files, err := SequenceFiles(s.options.Corpus)
	if err != nil {
		return nil, fmt.Errorf("corpus: %w", err)
	}
	var unfit []error
	for _, file := range files {
		saved, err := t.ReadSequence(file)
		if _, unreadable := errors.AsType[*fs.PathError](err); unreadable {
			return nil, fmt.Errorf("corpus: %w", err)
		}
		if err != nil {
			unfit = append(unfit, err) // the interface may have changed since
		} else {
			seeds = append(seeds, saved.steps)
		}
	}
	if len(unfit) > 0 {
		result.Notes = append(result.Notes, fmt.Sprintf("%d of %d files of the corpus were not used, such as %v",
			len(unfit), len(files), unfit[0]))
	}
	return seeds, nil
}

var changeActions = map[fsm.Kind]action{fsm.KindStop: actStop, fsm.KindStart: actStart, fsm.KindUpgrade: actUpgrade}

// messageSteps converts Config.Messages to a sequence of steps. Each message completes, with all calls that it causes,
// before the next is sent.
func messageSteps(t *Target) (steps []step) {
	for _, m := range t.cfg.Messages {
		s := step{action: changeActions[m.Change], canister: m.Canister}
		if m.Change == 0 {
			s = step{action: actCall, caller: m.Caller, canister: m.Canister, method: m.Method, arg: m.Arg, times: 1}
			if s.caller == nil {
				s.caller = t.owner()
			}
		}
		if s.action != 0 {
			steps = append(steps, s)
		}
	}
	return steps
}

// saveCorpus writes the sequences that reached new edges to the corpus folder, if there is one. It omits seeds,
// sequences longer than maxCorpusSteps, and prefixes of other sequences.
func (s *search) saveCorpus() error {
	t := s.target
	if s.options.Corpus == "" {
		return nil
	}
	for _, w := range s.workers {
		entries := slices.DeleteFunc(slices.Clone(w.corpus), func(e *entry) bool {
			return e.seeded || e.novelty != newEdge || e.trace.len() > maxCorpusSteps
		})
		slices.SortStableFunc(entries, func(a, b *entry) int { return b.trace.len() - a.trace.len() })
		written := map[*trace]bool{}
		for _, e := range entries {
			if written[e.trace] {
				continue
			}
			for part := e.trace; part != nil; part = part.before {
				written[part] = true
			}
			text := t.format(&Sequence{steps: renumbered(e.trace.steps())}, nil)
			sum := sha256.Sum256(text)
			path := filepath.Join(s.options.Corpus, fmt.Sprintf("%x.txt", sum[:8]))
			if err := fsutil.WriteFile(path, text, 0o666); err != nil {
				return err
			}
		}
	}
	return nil
}
