package fsm

import "github.com/lockstep-raft/lockstep/canister"

// A Tracer observes the steps of a round, so that a benchmark can time them and repeat the executions elsewhere. Its
// methods run within ApplyRound. They must be quick, and must not modify their arguments.
type Tracer interface {
	// Installed receives the arguments of each successful canister.Install.
	Installed(config canister.Config, module *canister.Module, env canister.Env, arg []byte)
	// Executed receives the arguments and the result of each Canister.Execute. Unless Config.Workers is 1, it is called
	// concurrently for different canisters.
	Executed(canister.Env, canister.Input, canister.Outcome)
	// Hashing is called with true before the round hashes its canisters or the state root, and with false afterwards.
	Hashing(begin bool)
}

// noTrace is the default Tracer.
type noTrace struct{}

func (noTrace) Installed(canister.Config, *canister.Module, canister.Env, []byte) {}
func (noTrace) Executed(canister.Env, canister.Input, canister.Outcome)           {}
func (noTrace) Hashing(bool)                                                      {}
