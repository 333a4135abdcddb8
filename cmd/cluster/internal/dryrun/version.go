package dryrun

import (
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/callprint"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
)

// version is the program on one side of the upgrade.
type version struct {
	saved  fsm.SavedState
	memory *statesource.Canister // nil if there is no module

	// These are set by open.
	state   *gostate.State
	module  workload.Module
	hints   hints.Hints
	enums   hints.Enums
	printer callprint.Printer
	// sourceName returns the name that a method has in the source.
	sourceName func(string) string

	// shared has the constants that both versions have, by the keys of enums.
	shared map[string]enum
}

func (r *rehearsal) currentVersion() version {
	return version{saved: r.explorer.Save(), memory: r.memory()}
}

// open reads the module and finds the state. Its errors are those of statesource.Canister.Open.
func (v *version) open() (err error) {
	if v.memory == nil {
		return gostate.ErrNotGo
	}
	if v.state, err = v.memory.Open(); err != nil {
		return err
	}

	wasm, err := v.memory.Module()
	if err != nil {
		return err
	}
	v.module, err = workload.InstalledModule(fsm.CanisterContents{Name: v.memory.Name, Rules: fsm.NewestRules}, wasm)
	if err != nil {
		return err
	}

	sections := gostate.CustomSections(wasm)
	v.hints = hints.InSections(sections, v.module.Interface)
	v.enums = hints.SectionOf(sections).Enums
	v.printer = callprint.New(v.module.Wasm, v.module.Interface)
	v.sourceName = goterms.Of(v.module)[v.module.Name].Method
	return nil
}

// signature returns the types of a method, or nil.
func (v *version) signature(method string) *candid.Method {
	if v.module.Interface == nil {
		return nil
	}
	return v.module.Interface.Methods[method]
}

// forClients returns those of the methods that are neither properties nor for snapshots.
func (v *version) forClients(methods []string) []string {
	others := slices.Concat(v.module.Properties.Invariants, v.module.Properties.AtRest, v.module.SnapshotPair)
	getters := gostate.DoubtfulGetters(v.module.Wasm)
	others = slices.DeleteFunc(others, func(name string) bool { return slices.Contains(getters, name) })
	return slices.DeleteFunc(slices.Clone(methods), func(name string) bool {
		return v.signature(name) == nil || slices.Contains(others, name)
	})
}
