package precompile

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/internal/host/usercache"
	"github.com/lockstep-raft/lockstep/internal/layout"
)

// LargeModule is the module size, in bytes, from which compilation takes noticeably long.
const LargeModule = 256 << 10

// Compiler precompiles large modules into the cache that a command's replicas share, and prints its progress. It runs
// before a cluster starts, so slow compilation cannot trigger a timeout. Errors are ignored here: installing the module
// reports them again.
type Compiler struct {
	Cache   string
	Modules []workload.Module
	// Say receives a line before and after each compilation. If it is nil, Slow announces the compilation instead.
	Say  func(string)
	Slow func(workload.Module) (done func())
	Stop <-chan struct{}   // cancels the wait; may be nil
	Kept *usercache.Mirror // keeps what is compiled for later commands; may be nil

	levels sync.Map // a *sync.Once for each canister.OptLevel
	// programs keeps the prepared modules, as its keys, so that the command's other steps need not prepare them again.
	programs sync.Map
}

// Compile compiles the large modules at the optimisation level opt, and waits until that is done. "" is the
// default of real replicas. Each level is compiled only once.
func (c *Compiler) Compile(ctx context.Context, opt string) {
	level := cmp.Or(canister.OptLevel(opt), canister.OptTiered)
	once, _ := c.levels.LoadOrStore(level, new(sync.Once))
	once.(*sync.Once).Do(func() {
		for _, m := range c.Modules {
			if len(m.Wasm) >= LargeModule && !c.stopped(ctx) {
				c.await(ctx, m, level)
			}
		}
	})
}

func (c *Compiler) await(ctx context.Context, m workload.Module, level canister.OptLevel) {
	say := c.Say
	if say == nil {
		say = func(string) {}
		defer c.Slow(m)()
	}

	say(fmt.Sprintf("compiling %s (%.1f MB) at opt-level %s, once for all replicas", m.Name, float64(len(m.Wasm))/1e6,
		level))
	ended := make(chan string, 1)
	go func() { ended <- c.compileOne(m.Wasm, level) }() // if abandoned, it runs until the process exits
	select {
	case how := <-ended:
		c.Kept.Save()
		say(m.Name + " " + how)
	case <-c.Stop:
	case <-ctx.Done():
	}
}

func (c *Compiler) stopped(ctx context.Context) bool {
	select {
	case <-c.Stop:
		return true
	default:
		return ctx.Err() != nil
	}
}

// compileOne compiles a module into the cache, with the settings of a new cluster. It returns the result as the end of
// a sentence, such as "was compiled before".
func (c *Compiler) compileOne(wasm []byte, level canister.OptLevel) string {
	began := time.Now()
	r, err := Module(c.Cache, level, wasm)
	if err != nil {
		return "is not compiled: " + err.Error()
	}

	c.programs.Store(r.Program, nil)
	if !r.Compiled {
		return "was compiled before"
	}
	return fmt.Sprintf("is compiled after %v", time.Since(began).Round(100*time.Millisecond))
}

// Restore copies the modules' compiled code from the user's cache into dir, a command's own cache. The result
// saves the code that is compiled there later.
func Restore(dir string, modules []workload.Module) *usercache.Mirror {
	var hashes []canister.ModuleHash
	for _, m := range modules {
		hashes = append(hashes, m.Hash)
	}
	return RestoreHashes(dir, hashes)
}

// RestoreHashes is like Restore for the modules with the given hashes.
func RestoreHashes(dir string, hashes []canister.ModuleHash) *usercache.Mirror {
	if len(hashes) == 0 || os.MkdirAll(dir, 0o700) != nil { // the engine reports the error
		return nil
	}
	kept := usercache.Default().Mirror(dir, func(name string) bool {
		return slices.ContainsFunc(hashes, func(h canister.ModuleHash) bool { return layout.IsCompiledOf(name, h) })
	})
	kept.Restore()
	return kept
}
