package sim

import (
	"cmp"
	"context"
	"crypto/sha256"
	"sync"
	"sync/atomic"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/precompile"
	"github.com/lockstep-raft/lockstep/chaos/workload"
)

// Compiling a module changes a process's allocations, and so the course of a deterministic run. Therefore a run under
// package exact counts only if it has found all code in the module cache. The pool compiles the modules that it knows
// of. A run that needs others, or other limits, fills the cache itself, and is repeated.

// maxAttempts bounds the runs of one job: one that ends after its setup, one that compiles a module later on, and one
// with a warm cache.
const maxAttempts = 3

// levelOf returns the level of a replica whose plan says opt. A user's modules change with every edit, so they get the
// quick compiler. The built-in ones stay in the cache, and test the code that real replicas run most of the time.
func levelOf(opt string, load *workload.Load) canister.OptLevel {
	if load != nil {
		return cmp.Or(canister.OptLevel(opt), canister.OptBaseline)
	}
	return cmp.Or(canister.OptLevel(opt), canister.OptSpeed)
}

// preparation is a module at one level.
type preparation struct {
	module [sha256.Size]byte
	level  canister.OptLevel
}

// preparations records what a pool has compiled.
type preparations struct {
	done atomic.Pointer[sync.Map] // from preparation to *sync.Once; a pointer keeps Pool comparable
}

func (p *preparations) of(key preparation) *sync.Once {
	p.done.CompareAndSwap(nil, new(sync.Map))
	once, _ := p.done.Load().LoadOrStore(key, new(sync.Once))
	return once.(*sync.Once)
}

// prepare compiles a job's modules, unless the pool already has them. It ignores errors; the job's own run will report
// them.
func (p *Pool) prepare(ctx context.Context, j Job) {
	_, modules, err := j.Load.Open(j.Plan.Workload.Name)
	if err != nil {
		return
	}

	for _, m := range workload.Versions(modules) {
		hash := sha256.Sum256(m.Wasm)
		for _, r := range j.Plan.Replicas {
			for _, level := range precompile.Levels(levelOf(r.Opt, j.Load)) {
				if ctx.Err() != nil {
					return
				}
				p.prepared.of(preparation{hash, level}).Do(func() { _, _ = precompile.Module(p.Modules, level, m.Wasm) })
			}
		}
	}
}

// runWarm runs a job until its run has found all code in the module cache.
func (p *Pool) runWarm(ctx context.Context, j Job) (o Outcome) {
	repeats := Exact() == nil && p.Modules != ""
	isTest := j.Test != nil // a test has compiled its modules, and expects its clients to run
	if repeats && !isTest {
		p.prepare(ctx, j)
	}

	for attempt := range maxAttempts {
		o = Outcome{Job: j, stopIfCold: repeats && !isTest && attempt == 0}
		o.Err = p.runChild(ctx, &o)
		if !repeats || o.cacheMisses == 0 {
			break
		}
	}
	return o
}

// cacheMisses returns how often the engines have lacked a module's code.
func (c *cluster) cacheMisses() (n uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.engines {
		n += e.CacheMisses()
	}
	return n
}
