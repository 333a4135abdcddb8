package canister

import "github.com/lockstep-raft/lockstep/canister/program"

// Observer receives what the probes of a module have recorded. It cannot change an outcome.
type Observer interface {
	// Observe is called after each entry into the module, on the goroutine that ran it. The trace is valid only during
	// the call.
	Observe(*Module, program.Trace)
}
