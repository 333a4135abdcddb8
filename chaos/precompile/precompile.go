package precompile

import (
	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
)

// Result describes a module that is in the cache.
type Result struct {
	// Program is the prepared module. While the caller keeps it, this process does not prepare the module again.
	Program *canister.Program
	// Compiled is false if the cache had the code already.
	Compiled bool
}

// Module compiles wasm into the cache directory, with the limits and rules of a new cluster. The error for an invalid
// module is a *program.Refusal.
func Module(cacheDir string, level canister.OptLevel, wasm []byte) (Result, error) {
	engine, err := canister.NewEngine(canister.EngineConfig{CacheDir: cacheDir, OptLevel: level})
	if err != nil {
		return Result{}, err
	}
	defer engine.Close()

	p, err := canister.Config{Limits: fsm.NewestLimits().Canister, Rules: fsm.NewestRules}.Prepare(wasm)
	if err != nil {
		return Result{}, err
	}
	if _, err := engine.Compile(p); err != nil {
		return Result{}, err
	}
	return Result{Program: p, Compiled: engine.Compiled() > 0}, nil
}

// Levels returns the levels whose code a replica of the given level needs in a deterministic run, where it always
// changes from one to the other if it is tiered.
func Levels(level canister.OptLevel) []canister.OptLevel {
	if level == canister.OptTiered {
		return []canister.OptLevel{canister.OptBaseline, canister.OptSpeed}
	}
	return []canister.OptLevel{level}
}
