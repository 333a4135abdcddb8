package preflight

import (
	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/program"
)

// ReadModule prepares a module under the highest limits, since those of its canister may have been raised. The result
// is for reading, and not for running.
func ReadModule(wasm []byte, rules canister.Rules) (*program.Program, error) {
	limits := canister.DefaultLimits()
	limits.MemoryBytes = 4 << 30
	limits.StackUnits = program.MaxStackUnits
	return canister.Config{Limits: limits, Rules: rules}.Prepare(wasm)
}
