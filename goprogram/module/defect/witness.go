package defect

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// This file judges the upgrade of a Go program to the module that it already runs. It reads the memories before
// and after from outside, so a bug in saving or loading cannot hide itself.
//
//	memory before ─┐
//	               ├─ gostate.CompareUpgrade ─▶ UpgradeFinding: the first undeclared change, and what was not compared
//	memory after ──┘
//
// # Invariants
//
//   - A tagged field, a dropped field and the values inside a hook are never a loss.
//   - An UpgradeFinding depends only on the two states. The work is bounded by the memory's size, not by a clock.
//   - A private UpgradeFinding has the names of fields, but no values and no keys.
//
// An UpgradeWitness is not safe for concurrent use.

// A comparison may take leastSteps, and stepsPerPage more for each page of memory.
const (
	leastSteps   = 20_000_000
	stepsPerPage = 16 * gostate.PageSize
)

// openWork is the UpgradeFinding.Work of finding both states in their memories, and stepWork that of a step.
const (
	openWork = 8_000_000
	stepWork = 50
)

// UpgradeWitness judges upgrades. The zero value is ready to use.
type UpgradeWitness struct {
	// Private keeps the program's data out of the findings.
	Private bool

	programs map[canister.ModuleHash]judgedProgram
}

type judgedProgram struct {
	*gostate.Program
	err error
	// rules is nil for a raft.FSM.
	rules *Rules
}

// UpgradeFinding is the judgement of one upgrade.
type UpgradeFinding struct {
	// Judged is set if the states were compared, at least in part.
	Judged bool
	// Loss describes the first change that the program has not declared, or is "". Field is its path, without keys and
	// indices.
	Loss, Field string
	// IsDefect is set if Loss is in an ordinary package. Name then accepts it.
	IsDefect bool
	Name     accept.Finding
	// Accepted has the names of the changes that a directive //lockstep:accept covers. They are no Loss.
	Accepted []accept.Finding
	// NotCompared has the reasons why a loss may have gone unnoticed.
	NotCompared []string
	// InHook names the first field that has changed inside a hook, or is "".
	InHook string
	// Work estimates the judgement's CPU time in nanoseconds. It depends only on the states.
	Work uint64
}

// Judge compares a canister directly before and after an upgrade. The UpgradeFinding is empty unless both states are of
// the same Go package. An error means that a page could not be read.
func (w *UpgradeWitness) Judge(before, after *statesource.Canister) (UpgradeFinding, error) {
	if before.Hash != after.Hash {
		return UpgradeFinding{}, nil
	}

	changes, err := w.compare(before, after)
	switch {
	case errors.Is(err, gostate.ErrNotGo):
		return UpgradeFinding{}, nil
	case errors.Is(err, gostate.ErrUnknownLayout), errors.Is(err, errUndeclared):
		return UpgradeFinding{NotCompared: []string{err.Error()}}, nil
	case err != nil:
		return UpgradeFinding{}, err
	}
	return w.findingOf(changes, w.programs[after.Hash].rules), nil
}

var errUndeclared = errors.New("an earlier release has built it, so its declared losses are not known")

func (w *UpgradeWitness) compare(before, after *statesource.Canister) (gostate.Changes, error) {
	p, err := w.programOf(after)
	if err != nil {
		return gostate.Changes{}, err
	}
	a, errA := p.Open(before.Memory)
	b, errB := p.Open(after.Memory)
	if err := cmp.Or(errA, errB); err != nil {
		return gostate.Changes{}, err
	}

	// A few changes are listed, since tagged fields may come before those of a hook.
	steps := leastSteps + stepsPerPage*int64(max(before.Memory.Pages, after.Memory.Pages))
	o := gostate.Options{Values: 16, Steps: steps}

	// The many changes of an accepted field must not keep another out of the list.
	if rules := w.programs[after.Hash].rules; rules != nil {
		o.ByField = rules.Accepted.Has(accept.Upgrade)
	}
	return gostate.CompareUpgrade(a, b, o)
}

// programOf reads each module once.
func (w *UpgradeWitness) programOf(c *statesource.Canister) (*gostate.Program, error) {
	if p, known := w.programs[c.Hash]; known {
		return p.Program, p.err
	}
	module, err := c.Module()
	if err != nil {
		return nil, err
	}

	p, err := gostate.ReadProgram(module)
	if err == nil && !p.HasDeclarations() {
		err = errUndeclared
	}
	if w.programs == nil {
		w.programs = map[canister.ModuleHash]judgedProgram{}
	}
	w.programs[c.Hash] = judgedProgram{Program: p, err: err, rules: RulesOf(module)}
	return p, err
}

func (w *UpgradeWitness) findingOf(changes gostate.Changes, rules *Rules) UpgradeFinding {
	if w.Private && changes.Incomplete != "" { // it has a path
		changes.Incomplete = "a part of the state is too large or cannot be read"
	}
	f := UpgradeFinding{Judged: true, NotCompared: changes.NotCompared(), Work: openWork + stepWork*uint64(changes.Steps)}

	isHooked := func(c gostate.Change) bool { return c.Declared == gostate.Hooked }
	if i := slices.IndexFunc(changes.List, isHooked); i >= 0 {
		f.InHook = cmp.Or(changes.List[i].Field, "state")
	}

	var lost []gostate.Change
	for _, c := range changes.List {
		name := accept.In(accept.Upgrade, cmp.Or(c.Field, "state"))
		switch {
		case c.Declared != "":
		case rules != nil && rules.Accepted.Accepts(name):
			f.Accepted = accept.Union(f.Accepted, name)
		default:
			lost = append(lost, c)
		}
	}
	if len(lost) == 0 {
		return f
	}

	f.Loss, f.Field = lost[0].String(), cmp.Or(lost[0].Field, "state")
	f.IsDefect, f.Name = rules != nil, accept.In(accept.Upgrade, f.Field)
	if w.Private {
		f.Loss = f.Field
	}
	if more := uint64(len(lost)-1) + changes.More; more > 0 {
		f.Loss += fmt.Sprintf(", and %s", display.Count(more, "more field"))
	}
	return f
}
