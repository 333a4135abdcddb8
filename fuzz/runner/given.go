package runner

import (
	"context"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// An entry of a raft.FSM is given if its bytes come from a test, a recording, a flag or a file of the user's. Any other
// entry is generated, and the user's server may never send it. A generated entry is invalid unless it is a known kind
// of command. This file tells these apart, since a failure that needs them may be no defect.

// addGivenFlags notes the entries of Config.Calls and Config.Messages for a, which is a raft.FSM.
func (t *Target) addGivenFlags(a *App) {
	a.givenEntries = map[string]bool{}
	for _, m := range t.givenMessages() {
		if m.Canister == a.Name && m.Method == metadata.ApplyExport && m.Arg != nil {
			a.givenEntries[string(m.Arg)] = true
		}
	}
}

// givenMessages returns the messages of Config.Messages and Config.Calls.
func (t *Target) givenMessages() []workload.Message {
	messages := slices.Clone(t.Config.Messages)
	for _, c := range t.Config.Calls {
		messages = append(messages, c.Message)
	}
	return messages
}

// AddGiven records the entries and the other arguments in a saved sequence of the user's as given. It ignores a
// sequence that a search has saved for its coverage. No runner of t may be in use.
func (t *Target) AddGiven(s *sequence.Sequence) {
	if s.Generated {
		return
	}
	for _, step := range s.Steps {
		if a, arg := t.entryOf(step); a != nil {
			a.givenEntries[string(arg)] = true
		} else if a := t.App(step.Canister); a != nil && step.Action == sequence.Call {
			a.addSavedArg(a.First.encoded(a.Last.encoded(step)).Arg)
		}
	}
}

func (a *App) addSavedArg(arg []byte) {
	if a.savedArgs == nil {
		a.savedArgs = map[string]bool{}
	}
	a.savedArgs[string(arg)] = true
}

// IsGiven reports whether an argument for a is a given entry, or occurs in a flag or a saved sequence of the user's.
func (t *Target) IsGiven(a *App, arg []byte) bool {
	hasArg := func(m workload.Message) bool { return m.Canister == a.Name && slices.Equal(m.Arg, arg) }
	return a.isGivenEntry(arg) || a.savedArgs[string(arg)] || slices.ContainsFunc(t.givenMessages(), hasArg)
}

// entryOf returns the raft.FSM to which the step s gives an entry, and the argument that its Apply receives. It returns
// nil for any other step.
func (t *Target) entryOf(s sequence.Step) (_ *App, arg []byte) {
	a := t.App(s.Canister)
	if s.Action != sequence.Call || a == nil || a.FSM == nil {
		return nil, nil
	}
	if s = a.First.encoded(a.Last.encoded(s)); s.Method != metadata.ApplyExport {
		return nil, nil
	}
	return a, s.Arg
}

func (a *App) isGivenEntry(arg []byte) bool { return a.givenEntries[string(arg)] }

// IsGenerated reports whether a step gives a raft.FSM a generated entry.
func (t *Target) IsGenerated(s sequence.Step) bool {
	a, arg := t.entryOf(s)
	return a != nil && !a.isGivenEntry(arg)
}

// generatedSteps returns the numbers of the steps with generated entries, for Failure.Generated. Like a story, it does
// not number the waits.
func (t *Target) generatedSteps(steps []sequence.Step) (numbers []int) {
	number := 0
	for _, s := range steps {
		if s.Action != sequence.Wait {
			number++
		}
		if t.IsGenerated(s) {
			numbers = append(numbers, number)
		}
	}
	return numbers
}

// isInvalidEntry reports whether the search has made an argument of Apply invalid: it is damaged, has an unknown kind,
// or is random.
func (a *App) isInvalidEntry(arg []byte) bool {
	if a.isGivenEntry(arg) {
		return false
	}

	// Without forms, an entry is either random, or a recorded one with other IDs.
	apply := a.Last.ByName[metadata.ApplyExport]
	if apply.kinds == nil {
		return len(apply.Args) == 0
	}
	form, _ := a.Last.Commands[apply.Name].Recognize(arg)
	return form == nil || form.Other
}

// WithoutInvalidEntries returns f, unless f is a trap whose sequence has invalid entries. It then replays the other
// steps on a new machine, and returns their failure with the same key, or nil if they have none.
func (t *Target) WithoutInvalidEntries(engine *canister.Engine, f *Counterexample) (*Counterexample, error) {
	if f.Problem != sequence.ProblemTrap {
		return f, nil
	}
	steps := slices.DeleteFunc(f.Trace.Steps(), func(s sequence.Step) bool {
		a, arg := t.entryOf(s)
		return a != nil && a.isInvalidEntry(arg)
	})
	if len(steps) == f.Trace.Len() {
		return f, nil
	}

	out, err := t.replay(context.Background(), engine, &sequence.Sequence{Steps: steps}, &f.Key)
	return out.failure, err
}
