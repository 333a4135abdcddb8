package runner

import (
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
)

// guessedMachine is a raft.FSM as a guessed constructor has made it.
type guessedMachine struct {
	// memory lasts as long as Runner.First.
	memory gostate.Memory
	// opened has a state of each release that was read. Only a panic needs one.
	opened map[*Release]*gostate.State
}

// saveGuessedMachines must be called in the first state.
func (r *Runner) saveGuessedMachines() {
	r.guessedMachines = map[string]*guessedMachine{}
	for _, a := range r.Apps {
		if a.serverFields == nil {
			continue
		}
		if c := statesource.Named(statesource.FromExplorer(r.Explorer), a.Name); c != nil {
			r.guessedMachines[a.Name] = &guessedMachine{memory: c.Memory, opened: map[*Release]*gostate.State{}}
		}
	}
}

// UnsetField returns the path of the field that has made the last call of a canister panic, if that is nil only because
// the machine's creation was guessed. Otherwise it returns "".
func (r *Runner) UnsetField(name string, result *fsm.Result) string {
	created := r.guessedMachines[name]
	if created == nil || result.Status != fsm.StatusTrapped {
		return ""
	}

	// The trap has undone the call, so this is the state before it.
	a, now := r.App(name), statesource.Named(statesource.FromExplorer(r.Explorer), name)
	_, lines := a.ownPackages.OwnFrames(result.Text)
	for _, f := range a.serverFields {
		if now == nil || !f.Explains(result.Text, lines) {
			continue
		}
		wasLeftNil := created.isNil(a.First, created.memory, f.Path)
		if wasLeftNil && created.isNil(r.ReleaseOf(r.Named(name)), now.Memory, f.Path) {
			return f.Path
		}
	}
	return ""
}

// isNil reports whether a field is nil in a memory of a release. A state that cannot be read excuses no panic.
func (c *guessedMachine) isNil(release *Release, memory gostate.Memory, path string) bool {
	if c.opened[release] == nil {
		layout, err := gostate.ReadProgram(release.Module.Wasm)
		if err != nil {
			return false
		}
		if c.opened[release], err = layout.Open(memory); err != nil {
			return false
		}
	}

	state, err := c.opened[release].Reopen(memory)
	if err != nil {
		return false
	}
	value, err := state.Lookup(path, gostate.Options{})
	return err == nil && value != nil && value.IsZero
}
