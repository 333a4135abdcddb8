package pastcalls

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
)

// shownChanges bounds the changes that are listed below a path.
const shownChanges = 20

// field compares the value at a path between two states, in every Go program.
type field struct {
	path     string
	familiar bool
	opened   map[canister.ModuleHash]openedModule

	// steps is the work of the latest comparison, in the unit of gostate.Options.Steps.
	steps int64
	// exists reports whether any state has had the path. missing is the latest reason why one lacked it.
	exists  bool
	missing error
	// skipped names the parts that could not be compared.
	skipped []string
}

// openedModule is the first state of a module. Only its layout is used, which takes milliseconds to find.
type openedModule struct {
	state *gostate.State
	err   error
}

// compareMachines is like compare for the newest states of two machines.
func (f *field) compareMachines(ctx context.Context, a, b *fsm.Machine) (*Edit, error) {
	before, err := a.View(ctx, fsm.NewestRound)
	if err != nil {
		return nil, err
	}
	defer before.Release()
	after, err := b.View(ctx, fsm.NewestRound)
	if err != nil {
		return nil, err
	}
	defer after.Release()
	return f.compare(before, after)
}

// compare returns the changes of the first program that has any, or nil.
func (f *field) compare(before, after *fsm.StateView) (*Edit, error) {
	old, current := statesource.FromView(before), statesource.FromView(after)
	var names []string
	for _, c := range slices.Concat(old, current) {
		if !slices.Contains(names, c.Name) {
			names = append(names, c.Name)
		}
	}

	f.steps = 0
	for _, name := range names {
		changes, err := f.compareProgram(statesource.Named(old, name), statesource.Named(current, name))
		f.steps += changes.Steps
		switch {
		case errors.Is(err, gostate.ErrNotGo):
		case errors.As(err, new(*gostate.PathError)):
			f.missing = fmt.Errorf("%s: %w", name, err)
		case errors.Is(err, gostate.ErrUnknownLayout):
			f.missing = fmt.Errorf("%s: %w", name, err)
			f.skip(f.missing.Error())
		case err != nil:
			return nil, fmt.Errorf("%s: %w", name, err)
		default:
			f.exists = true
			f.skip(changes.NotCompared()...)
		}
		if len(changes.List) > 0 {
			return &Edit{Program: name, Changes: changes.List, More: changes.More}, nil
		}
	}
	return nil, nil
}

func (f *field) skip(parts ...string) {
	for _, part := range parts {
		if len(f.skipped) < shownChanges && !slices.Contains(f.skipped, part) {
			f.skipped = append(f.skipped, part)
		}
	}
}

// compareProgram compares two states of a program. One is nil if the program was installed or deleted between them.
func (f *field) compareProgram(before, after *statesource.Canister) (gostate.Changes, error) {
	a, errA := f.open(before)
	b, errB := f.open(after)
	options := gostate.Options{Values: shownChanges, Familiar: f.familiar, KeepPages: true}

	switch {
	case errA == nil && errB == nil:
		return gostate.Compare(a, b, f.path, options)
	case errA == nil && errors.Is(errB, gostate.ErrNotGo):
		return f.ifPresent(a, gostate.Change{Path: f.path, Before: "…"})
	case errB == nil && errors.Is(errA, gostate.ErrNotGo):
		return f.ifPresent(b, gostate.Change{Path: f.path, After: "…"})
	case errA == nil || errors.Is(errA, gostate.ErrNotGo):
		return gostate.Changes{}, errB
	}
	return gostate.Changes{}, errA
}

// ifPresent returns the given change if s has the path.
func (f *field) ifPresent(s *gostate.State, change gostate.Change) (gostate.Changes, error) {
	if _, err := s.Show(f.path, gostate.Options{Values: 1}); err != nil {
		return gostate.Changes{}, err
	}
	return gostate.Changes{List: []gostate.Change{change}}, nil
}

func (f *field) open(c *statesource.Canister) (*gostate.State, error) {
	if c == nil {
		return nil, gostate.ErrNotGo
	}
	first, isKnown := f.opened[c.Hash]
	if !isKnown {
		first.state, first.err = c.Open()
		f.opened[c.Hash] = first
	}
	if first.err != nil {
		return nil, first.err
	}
	return first.state.Reopen(c.Memory)
}
