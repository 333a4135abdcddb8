package drill

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
	"github.com/lockstep-raft/lockstep/recovery/storedstate"
)

// StoredLoad returns the state from which a run starts, and the module of each canister. It compiles nothing.
func StoredLoad(s *storedstate.State) (start *workload.State, modules []workload.Module, _ error) {
	binaries, err := storedstate.ReadModules(s.Checkpoint, func(*statesource.Canister) bool { return true })
	if err != nil {
		return nil, nil, err
	}

	start = &workload.State{Checkpoint: s.Checkpoint, Round: s.Round, Index: s.Index, Root: s.Root, Time: s.Time,
		Bytes: s.Bytes, MemoryBytes: s.MemoryBytes}
	for _, k := range s.Contents.Canisters {
		m, err := workload.InstalledModule(k, binaries[k.Name])
		if err != nil {
			return nil, nil, fmt.Errorf("module of canister %s: %w", k.Name, err)
		}
		modules = append(modules, m)
		if k.Life != fsm.Running {
			start.Stopped = append(start.Stopped, k.Name)
		}
	}
	return start, modules, nil
}
