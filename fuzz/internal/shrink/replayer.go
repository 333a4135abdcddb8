package shrink

import (
	"errors"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// replayer is the predicate of real shrinking: it applies each candidate to a runner. A candidate has the same bug if
// it fails with the same runner.Key.
type replayer struct {
	r *runner.Runner
	// failingSteps are the steps of the latest candidate that failed.
	failingSteps []sequence.Step
	// calls lists the successful calls of that candidate.
	calls *value.Call
	// failingStates has states that were saved along failingSteps, keyed by the number of steps applied. A candidate
	// with the same prefix resumes from one of them.
	failingStates map[int]*runner.State
	// candidateStates is like failingStates for the candidate that is running.
	candidateStates map[int]*runner.State
	// maxPages is the machine's number of pages from which no further state is saved.
	maxPages uint64
}

// newReplayShrinker returns a shrinker of f that runs its candidates on r, whose callbacks it replaces. If the host
// fails during this setup, the shrinker begins exhausted.
func newReplayShrinker(r *runner.Runner, f *runner.Counterexample, b budget) *shrinker {
	p := &replayer{r: r}
	s := newShrinker(p, r.Target, f, b)
	r.Focus(f.Key)
	r.LiveStates = p.savedStates
	r.Ended = s.exhausted

	// Free the pages of the search's saved states, to make room for the replayer's.
	s.err = r.Restore(&r.First)
	if s.err == nil {
		r.Collect()
	}
	p.maxPages = r.Pages + runner.MaxSavedPages
	return s
}

func (p *replayer) work() uint64   { return p.r.Work }
func (p *replayer) lastLabel() int { return p.r.Labels }

func (p *replayer) failingCalls() *value.Call { return p.calls }

func (p *replayer) fails(candidate []sequence.Step) (*runner.Counterexample, error) {
	return p.failsEdited(candidate, nil)
}

func (p *replayer) failsEdited(candidate []sequence.Step, edit editor) (*runner.Counterexample, error) {
	err := p.apply(candidate, edit)
	if f, failed := errors.AsType[*runner.Counterexample](err); failed {
		p.failingSteps = f.Trace.Steps()
		p.calls = p.r.Calls
		p.failingStates = p.candidateStates
		return f, nil
	}
	if err == runner.ErrCutShort {
		return nil, nil
	}
	return nil, err
}

func (p *replayer) failsExpanded(candidate []sequence.Step) (*runner.Counterexample, error) {
	p.r.Expand = true
	f, err := p.fails(candidate)
	p.r.Expand = false

	// The next candidate has either the parts as steps of their own, or the compound steps again. Both must run anew.
	if f != nil {
		p.failingStates = nil
	}
	return f, err
}

// apply runs a candidate up to its first error, and saves states in p.candidateStates. edit may be nil.
func (p *replayer) apply(candidate []sequence.Step, edit editor) error {
	// Resume from the last state in the prefix that the candidate shares with the latest failure. An expansion must
	// run every step to record its parts.
	r, from := p.r, 0
	p.candidateStates = map[int]*runner.State{0: &r.First}
	for i := 0; i < min(len(candidate), len(p.failingSteps)) && candidate[i].Equal(&p.failingSteps[i]) &&
		!r.Expand; i++ {
		if mark := p.failingStates[i+1]; mark != nil {
			from = i + 1
			p.candidateStates[from] = mark
		}
	}
	err := r.Restore(p.candidateStates[from])

	// Reserve the candidate's labels, so that the parts of an expanded step get new ones.
	for _, next := range candidate {
		r.Labels = max(r.Labels, next.Label)
	}
	r.AllowFullFuel()

	// Save about 32 states, evenly spaced.
	every := len(candidate)/32 + 1
	for i, next := range candidate[from:] {
		if err != nil {
			break
		}
		if edit != nil {
			next.Arg = edit(from+i, r.Calls)
		}
		if err = r.Apply(next); err == runner.ErrSkipped {
			err = nil
		} else if err == nil && r.Trace.Len()%every == 0 && r.Pages < p.maxPages {
			p.candidateStates[r.Trace.Len()] = new(r.Save())
		}
	}
	return err
}

// savedStates returns the states whose pages the runner must not free.
func (p *replayer) savedStates() (saved []fsm.SavedState) {
	for _, marks := range []map[int]*runner.State{p.failingStates, p.candidateStates} {
		for _, mark := range marks {
			saved = append(saved, mark.Machine)
		}
	}
	return saved
}
