package fsm

import "github.com/lockstep-raft/lockstep/canister"

// reportModules calls Config.OnModule for each canister whose module is new or changed, compared with before.
func (m *Machine) reportModules(before *State) {
	if m.cfg.OnModule == nil {
		return
	}
	for i, c := range m.state.canisters {
		// The same record, so the round has not changed the canister.
		if i < len(before.canisters) && before.canisters[i] == c {
			continue
		}
		if old := before.canister(c.ID); (old == nil || old.Module != c.Module) && !c.empty() {
			m.cfg.OnModule(m.state.Round, m.state.Time, c.summary())
		}
	}
}

func (c *canisterRecord) summary() CanisterStatus {
	return CanisterStatus{ID: c.ID, Name: c.Name, Module: c.Module,
		MemoryBytes: c.State.Memory.Size.Bytes(), PagesUsed: c.State.Memory.Pages.Len(),
		Life: c.Life, Version: c.Version, Queued: len(c.Queue), Outstanding: len(c.Calls),
		Methods: c.live.Module().Program.Callable(),
		Timer:   c.Timer, Heartbeat: c.live.Module().Has(canister.EntryHeartbeat),
		Cycles: c.Cycles, Snapshots: len(c.snapshots)}
}
