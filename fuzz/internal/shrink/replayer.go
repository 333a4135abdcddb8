package shrink

import (
	"errors"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// replayer is the predicate that applies candidates to a runner. The same bug is a failure with the same runner.Key.
type replayer struct {
	r *runner.Runner
	// failing has the steps of the latest failure, and calls its successful calls.
	failing []sequence.Step
	calls   *value.Call
	// marks holds states saved along failing, keyed by the number of steps applied, so that a candidate with the same
	// prefix can resume from one. trial holds the same for the candidate being tried.
	marks, trial map[int]*runner.State
	mostPages    uint64 // no more states are saved once the machine has this many pages
}

// shrinkerOn returns a shrinker of f that takes over r. A failure of the host leaves the shrinker spent.
func shrinkerOn(r *runner.Runner, f *runner.Counterexample, b budget) *shrinker {
	p := &replayer{r: r}
	s := newShrinker(p, r.Target, f, b)
	r.Focus(f.Key)
	r.Kept = p.savedStates
	r.Ended = s.spent

	// Free the pages of the search's saved states, to make room for the replayer's.
	s.err = r.Restore(&r.First)
	if s.err == nil {
		r.Collect()
	}
	p.mostPages = r.Pages + runner.MaxSavedPages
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
		p.failing = f.Trace.Steps()
		p.calls = p.r.Calls
		p.marks = p.trial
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
		p.marks = nil
	}
	return f, err
}

// apply runs a candidate up to its first error, and saves states along it in p.trial. edit may be nil.
func (p *replayer) apply(candidate []sequence.Step, edit editor) error {
	// Resume from the last mark in the prefix that the candidate shares with the latest failure. An expansion must run
	// every step to record its parts.
	r, from := p.r, 0
	p.trial = map[int]*runner.State{0: &r.First}
	for i := 0; i < min(len(candidate), len(p.failing)) && candidate[i].Equal(&p.failing[i]) && !r.Expand; i++ {
		if mark := p.marks[i+1]; mark != nil {
			from = i + 1
			p.trial[from] = mark
		}
	}
	err := r.Restore(p.trial[from])

	// Reserve the candidate's labels, so that the parts of an expanded step get new ones.
	for _, next := range candidate {
		r.Labels = max(r.Labels, next.Label)
	}
	r.AllowFullFuel()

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
		} else if err == nil && r.Trace.Len()%every == 0 && r.Pages < p.mostPages {
			p.trial[r.Trace.Len()] = new(r.Save())
		}
	}
	return err
}

func (p *replayer) savedStates() (saved []fsm.SavedState) {
	for _, marks := range []map[int]*runner.State{p.marks, p.trial} {
		for _, mark := range marks {
			saved = append(saved, mark.Machine)
		}
	}
	return saved
}
