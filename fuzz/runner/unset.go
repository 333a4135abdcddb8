package runner

import (
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
)

// Without a lockstepFSM, the build guesses how to create a raft.FSM. That may leave a field nil which the user's server
// would have set, such as a callback. A panic on such a field is no defect, and this file recognizes it.

// guessedMachine is the state of a raft.FSM directly after its guessed constructor has made it.
type guessedMachine struct {
	// memory stays readable as long as Runner.First does.
	memory gostate.Memory
	// opened caches one opened state of each release. It is filled only when a panic is examined.
	opened map[*Release]*gostate.State
}

// saveGuessedMachines fills r.guessedMachines. It must be called in the initial state.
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

// UnsetField returns the path of the nil field that has made the last call of the named canister panic with result. The
// field must have been nil since the machine's guessed creation. Otherwise UnsetField returns "".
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

// isNil reports whether the field at path is nil in a memory of a release. It returns false if the state cannot be
// read, so that no panic is excused.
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
