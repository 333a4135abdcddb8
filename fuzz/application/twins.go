package application

import (
	"context"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/precompile"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

// UseTwinModules gives the Go packages in cfg, which is from RunnerConfig, modules for twins if twins are to judge
// them. App.Modules stay those that replicas run.
func (a *App) UseTwinModules(ctx context.Context, cfg *runner.Config) error {
	cfg.PreferFSM = a.Spec.PreferFSM
	var modules []workload.Module
	for _, text := range a.Spec.Modules {
		name, path := SplitModule(text)
		i := slices.IndexFunc(cfg.Canisters, func(k runner.Canister) bool { return k.Name == name })
		if i < 0 || !gobuild.IsPackage(path) {
			continue
		}

		// Twins judge every raft.FSM. They may judge another package if --fail-on is given, or if it has its own
		// Snapshot and Restore.
		isFSM := IsFSM(cfg.Canisters[i].Module)
		if !isFSM && len(cfg.FailOn) == 0 && !slices.Contains(a.paired, cfg.Canisters[i].Hash) {
			continue
		}

		// The verdict on a raft.FSM needs line coverage.
		done := a.slow("building package " + path + " for twins")
		options := gobuild.Options{Cache: usercache.Default(), Twins: true, NoJSON: true, Cover: isFSM}
		options.GivenJSON = a.Spec.givesJSON()
		options.Flags.PreferFSM = a.Spec.PreferFSM
		built, err := gobuild.Build(ctx, path, options)
		done()
		if err != nil {
			return err
		}
		twins, err := ParseModule(name, built)
		if err != nil {
			return err
		}

		// Both modules have the same interface.
		cfg.Canisters[i].Wasm, cfg.Canisters[i].Hash = twins.Wasm, twins.Hash
		cfg.Canisters[i].Source = built.Source
		cfg.Canisters[i].ModuleFlags = a.Spec.moduleFlags(name)
		modules = append(modules, twins)
	}

	if a.compiler.Kept != nil && a.twinsKept == nil {
		a.twinsKept = precompile.Restore(a.compiler.Cache, modules)
	}
	return nil
}
