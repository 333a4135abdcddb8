package pastcalls

import (
	"context"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/callprint"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
)

// program formats the calls of one module. Its zero value shows arguments without their types' names.
type program struct {
	callprint.Printer
	hash canister.ModuleHash
}

// programs has the installed programs by name.
type programs map[string]*program

func (ps programs) named(name string) *program {
	if p := ps[name]; p != nil {
		return p
	}
	return &program{}
}

// load reads the modules that have changed.
func (ps programs) load(canisters []statesource.Canister) error {
	for _, c := range canisters {
		if ps.named(c.Name).hash == c.Hash {
			continue
		}
		module, err := c.Module()
		if err != nil {
			return err
		}
		ps[c.Name] = &program{Printer: callprint.Of(module), hash: c.Hash}
	}
	return nil
}

// refresh is like load for a machine's newest state.
func (ps programs) refresh(m *fsm.Machine) error {
	view, err := m.View(context.Background(), fsm.NewestRound) // the newest round needs no wait
	if err != nil {
		return err
	}
	defer view.Release()
	return ps.load(statesource.FromView(view))
}
