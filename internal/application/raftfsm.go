package application

import (
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/internal/gostate"
)

// IsFSM reports whether m was built from a raft.FSM.
func IsFSM(m workload.Module) bool { return gostate.FSMOf(m.Wasm) != nil }
