package twin

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/module/callprint"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// Program is a Go package whose module was built for twins.
type Program struct {
	metadata.Twins
	// Name is the name of the program's canister.
	Name string
	// target is the application without its old releases, so that it begins with the modules under test.
	target *runner.Target
	// app is this program in target.
	app *runner.App
	// printer formats calls and replies as Go values.
	printer callprint.Printer
	// isFSM is set for a raft.FSM.
	isFSM bool
}

// Programs returns the programs of t that can have twins. It returns an error if a problem in failOn needs twins, and
// no program can be checked for it.
func Programs(t *runner.Target, failOn sequence.Set[sequence.Problem]) (programs []*Program, err error) {
	if t.Config.Restore == nil {
		programs = programsOf(t.WithoutOldReleases())
	}

	for _, problem := range failOn {
		switch {
		case !problem.NeedsTwins():
		case t.Config.Restore != nil:
			err = errors.New("twins begin with New, so it cannot be combined with --data")
		case len(programs) == 0:
			err = errors.New("it needs a Go package: give --module with the directory of its source")
		case problem == sequence.ProblemSnapshots && !slices.ContainsFunc(programs, (*Program).hasPair):
			err = fmt.Errorf("%s. It needs both methods:\n%s", programs[0].missingPair(), gobuild.PairSignatures)
		}
		if err != nil {
			return nil, fmt.Errorf("--fail-on %s: %w", problem, err)
		}
	}
	return programs, nil
}

func programsOf(t *runner.Target) (programs []*Program) {
	for _, a := range t.Apps {
		if !a.IsGoPackage() {
			continue
		}
		if twins := metadata.ParseTwins(gostate.CustomSections(a.Wasm)[metadata.TwinsSection]); twins != nil {
			programs = append(programs,
				&Program{Twins: *twins, Name: a.Name, target: t, app: a, printer: callprint.New(a.Wasm, a.Interface),
					isFSM: a.FSM != nil})
		}
	}
	return programs
}

// CanRestore reports whether the program's own snapshots can be checked. That needs Snapshot and Restore, and hooks for
// all sources, which hold them equal on both sides.
func (p *Program) CanRestore() bool { return p.Pair && len(p.Hidden) == 0 }

func (p *Program) hasPair() bool { return p.Pair }

// missingPair returns a clause that says why the program has no usable Snapshot and Restore.
func (p *Program) missingPair() string {
	if p.Mismatch != "" {
		return fmt.Sprintf("the state of %s has %s, which is another signature", p.Name, p.Mismatch)
	}
	return fmt.Sprintf("the state of %s lacks Snapshot or Restore", p.Name)
}

// constructorName returns the name of the function that creates the state.
func (p *Program) constructorName() string {
	if p.isFSM {
		return cmp.Or(p.app.FSM.Constructor, "init")
	}
	return "New"
}

// goName returns the name that a method of the module has in the source.
func (p *Program) goName(export string) string {
	switch export {
	case metadata.SnapshotExport:
		return "Snapshot"
	case metadata.RestoreExport:
		return "Restore"
	}
	return p.target.Terms()[p.Name].Method(export)
}

// ownSteps returns the steps that the program would see behind another Raft: its calls, and the time between them.
func (p *Program) ownSteps(steps []sequence.Step) []sequence.Step {
	return slices.DeleteFunc(slices.Clone(steps), func(s sequence.Step) bool {
		return s.Action != sequence.Wait && (s.Action != sequence.Call || s.Canister != p.Name)
	})
}
