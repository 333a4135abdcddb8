package application

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/precompile"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/usercache"
	"github.com/lockstep-raft/lockstep/snapshot"
	"github.com/lockstep-raft/lockstep/testdata"
)

// Compiling a large module to machine code is slow, so the code is kept in the user's cache between commands. A command
// works in a folder of its own, which its replicas share. A usercache.Mirror connects the two: it restores the code of
// some modules into the folder, and its Save copies newly compiled code back.

// RestoreUpgrade copies compiled code from the user's cache into dir: that of the modules of a checkpoint, and of the
// new version of one of them. The result saves the code that is compiled there later.
func RestoreUpgrade(dir string, from *snapshot.Checkpoint, to *workload.Module) *usercache.Mirror {
	hashes := []canister.ModuleHash{to.Hash}
	if contents, err := fsm.ReadContents(from); err == nil { // restoring the checkpoint reports the error
		for _, c := range contents.Canisters {
			hashes = append(hashes, c.Module)
		}
	}
	return precompile.RestoreHashes(dir, hashes)
}

// RestoreBuiltin is like RestoreUpgrade for the modules of the built-in workloads. It leaves out those in WebAssembly
// text, which compile in milliseconds.
func RestoreBuiltin(dir string) *usercache.Mirror {
	var hashes []canister.ModuleHash
	for _, name := range testdata.Canisters() {
		if wasm, file, err := testdata.Canister(name); err == nil && filepath.Ext(file) == ".wasm" {
			hashes = append(hashes, sha256.Sum256(wasm))
		}
	}
	return precompile.RestoreHashes(dir, hashes)
}

// ShareCompiled sets up one cache of compiled modules for all runs: Spec.Cache, or else, if there are modules to
// compile, a temporary directory with their code from the user's cache. more says that runs will install further
// modules. say receives a line before and after each compilation, and stop cancels the wait for one. Both may be nil.
func (a *App) ShareCompiled(more bool, say func(string), stop <-chan struct{}) (err error) {
	cache := &a.Spec.Cache
	switch {
	case *cache != "":
		if *cache, err = filepath.Abs(*cache); err == nil {
			err = os.MkdirAll(*cache, 0o700)
		}
		if err != nil {
			return fmt.Errorf("--module-cache: %w", err)
		}
	case len(a.Modules) > 0 || more:
		if *cache, err = a.tempDir("lockstep-modules-"); err != nil {
			return fmt.Errorf("make a folder for compiled modules: %w", err)
		}
		a.compiler.Kept = precompile.Restore(*cache, workload.Versions(a.Modules))
	}

	a.compiler.Cache, a.compiler.Say, a.compiler.Stop = *cache, say, stop
	a.compiler.Modules = workload.Versions(a.Modules)
	a.compiler.Slow = a.Compiling
	return nil
}

// Compile fills the cache of ShareCompiled at the optimization level of each replica, and at defaultLevel for those
// that have none, or if there are no replicas. Replicas use different levels on purpose, to expose compiler bugs.
func (a *App) Compile(ctx context.Context, defaultLevel canister.OptLevel, replicas ...plan.Options) {
	if len(replicas) == 0 {
		replicas = []plan.Options{{}}
	}
	for _, r := range replicas {
		levels := []canister.OptLevel{defaultLevel}
		if r.Opt != "" {
			// A tiered replica starts on baseline code and switches to optimized code, so it needs two levels.
			levels = precompile.Levels(canister.OptLevel(r.Opt))
		}
		for _, level := range levels {
			a.compiler.Compile(ctx, string(level))
		}
	}
}

// SaveCompiled copies the code that was compiled so far into the user's cache, unless Spec.Cache was given. A Mirror
// covers a fixed set of modules, so those that UseTwinModules builds later have a second one, twinsKept.
func (a *App) SaveCompiled() {
	a.compiler.Kept.Save()
	a.twinsKept.Save()
}
