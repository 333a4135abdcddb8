//go:build cgo

package canister

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/bytecodealliance/wasmtime-go/v48"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// A module of OptTiered goes through these steps:
//
//	Compile ──▶ Winch's code ── warm-up ──▶ Cranelift, in the background ──▶ Module.optimized
//	                                                                               │
//	       each canister replaces its instances before its next executions ◀───────┘
//
// A canister's State is all that persists, so a new instance behaves exactly like the old one. Winch's code is freed
// with its last instance.
//
// On a replica, the warm-up of a module that an upgrade installs is counted in fuel. Most edits are replaced by the
// next one before they have done any work.
const (
	// smallModule is the size in bytes below which Cranelift takes so little time that OptTiered skips Winch.
	smallModule = 64 << 10
	// defaultWarmup delays a background compilation. It would take a core from a cluster that is just starting, and most
	// tests and drills end before they gain from it.
	defaultWarmup = 5 * time.Second
	// hotFuelPerByte is the fuel, for each byte of a module, after which it is hot. Winch's code has by then run for
	// about half as long as Cranelift will.
	hotFuelPerByte = 1000
	// lockRetry is the pause while another process that shares the cache compiles the same module.
	lockRetry = 500 * time.Millisecond
)

// startsOnBaseline reports whether p's first code should come from Winch.
func (e *Engine) startsOnBaseline(p *Program) bool {
	switch {
	case e.baseline == nil:
		return false
	case e.config.OptLevel == OptBaseline, e.config.Warmup > 0:
		return true
	case len(p.Binary) < smallModule:
		return false
	case e.config.CacheDir == "":
		return true
	}
	_, err := os.Stat(e.cacheFile(e.optimizing, p).path)
	return err != nil
}

// startWarmup starts the warm-up of a module, unless it has begun or the module has its final code.
func (e *Engine) startWarmup(m *Module) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.startWarmupLocked(m)
}

func (e *Engine) startWarmupLocked(m *Module) {
	if m.source != nil && m.warmup == nil && e.modules != nil {
		m.warmup = time.AfterFunc(cmp.Or(max(e.config.Warmup, 0), defaultWarmup), func() { e.optimizeOnce(m) })
	}
}

// IsHot reports whether the module's updates and queries have used enough fuel to pay for Cranelift's work. Only an
// engine with EngineConfig.Replica counts that fuel.
func (m *Module) IsHot() bool { return m.usedFuel.Load() >= m.hotFuel() }

func (m *Module) hotFuel() uint64 { return hotFuelPerByte * uint64(len(m.Program.Binary)) }

// countFuel adds the fuel of an update or query, and optimizes the module in the background once it is hot.
func (e *Engine) countFuel(m *Module, fuel uint64) {
	if !e.config.Replica || m.IsHot() {
		return
	}
	used := m.usedFuel.Add(fuel)
	if becameHot := used >= m.hotFuel() && used-fuel < m.hotFuel(); becameHot && e.optimizesOnDemand(m) {
		go e.optimizeOnce(m)
	}
}

// Optimize ends the warm-up of a module of OptTiered, and waits until it has its final code or the compilation has
// failed. It does nothing for other modules, or with EngineConfig.Warmup.
func (e *Engine) Optimize(m *Module) {
	if e.optimizesOnDemand(m) {
		e.hold(m) // the compiler may take longer than unusedTimeout
		defer e.handOver(m)
		e.optimizeOnce(m)
	}
}

func (e *Engine) optimizesOnDemand(m *Module) bool { return m.source != nil && e.config.Warmup <= 0 }

func (e *Engine) optimizeOnce(m *Module) {
	m.optimizing.Do(func() {
		err := e.optimize(m, *m.source)
		for errors.Is(err, fsutil.ErrLocked) {
			time.Sleep(lockRetry)
			err = e.optimize(m, *m.source)
		}
		if err != nil && err != errClosed {
			e.log(slog.LevelWarn, "module keeps its baseline code", m.Program, "err", err)
		}
	})
}

// errClosed ends the background compilation of an engine that has been closed, or has forgotten the module.
var errClosed = errors.New("the engine is closed")

// whileOpen calls do, and keeps the engine open meanwhile. It returns errClosed if it is too late for that.
func (e *Engine) whileOpen(do func() error) error {
	if !e.enter() {
		return errClosed
	}
	defer e.leave()
	return do()
}

// optimize gives m Cranelift's code. It returns fsutil.ErrLocked if another process is compiling that code.
//
// Close must not wait seconds for the compiler. So the compiler runs in a backend of its own, and only the short steps
// that touch the engine or its cache directory keep the engine open.
func (e *Engine) optimize(m *Module, src source) error {
	e.background.Lock()
	defer e.background.Unlock()
	if e.isForgotten(m) {
		return errClosed
	}

	config := e.config.backend(cranelift)
	config.serial = true // the other cores keep running rounds
	own, err := newBackend(config)
	if err != nil {
		return err
	}
	compiled, err := e.compileInBackground(own, src)
	if err != nil {
		own.close()
		return err
	}
	defer releaseCompilerMemory(m.Program)
	e.scheduleCleanup(uint64(len(m.Program.Binary)))

	code := &nativeCode{compiled: compiled, backend: own, ownsBackend: true}
	err = e.whileOpen(func() error {
		if err := code.fitStack(m.Program); err != nil {
			return err
		}
		if code.noStack != nil { // a recursion that works now could then stop the replica
			return code.noStack
		}
		m.replaceCode(code)
		e.log(slog.LevelInfo, "module optimized", m.Program)
		return nil
	})
	if err != nil {
		code.close()
	}
	return err
}

// compileInBackground is like throughCache for a valid module, but it never waits for a lock.
func (e *Engine) compileInBackground(b *backend, src source) (compiled *wasmtime.Module, err error) {
	if e.config.CacheDir == "" {
		return e.compileValid(b, src, src.program.Metered())
	}

	// Only a miss takes the lock. Simulations share a warm cache, and must not notice each other.
	file := e.cacheFile(b, src.program)
	var lock *fsutil.Lock
	err = e.whileOpen(func() (err error) {
		if compiled, err = file.read(b); compiled != nil || err != nil {
			return err
		}
		e.misses.Add(1)
		lock, err = fsutil.TryLock(file.lockPath(), 0o644)
		return err
	})
	if lock == nil {
		return compiled, err
	}
	defer lock.Close()

	if compiled, err = e.compileValid(b, src, src.program.Metered()); err != nil {
		return nil, err
	}
	if err := e.whileOpen(func() error { return file.write(compiled) }); err != nil && err != errClosed {
		e.log(slog.LevelWarn, "optimized code is not cached", src.program, "err", err)
	}
	return compiled, nil
}

func (e *Engine) log(level slog.Level, message string, p *Program, args ...any) {
	if logger := e.config.Logger; logger != nil {
		logger.With("module", fmt.Sprintf("%.12s", p.Hash)).Log(context.Background(), level, message, args...)
	}
}

// switchCode moves the canister to its module's optimized code, if that has become ready. No transaction may be open.
func (c *Canister) switchCode() error {
	old := c.live
	if c.keepsCode || old.code == c.module.code() {
		return nil
	}

	state := c.State()
	in, err := newInstance(instanceConfig{Config: c.config, module: c.module, state: &state, like: old.tracked})
	if err != nil {
		// The host may lack the address space for two instances. The old one gives the same results.
		c.keepsCode = true
		c.config.Engine.log(slog.LevelWarn, "canister keeps its baseline code", c.module.Program, "err", err)
		return nil
	}

	in.keep(old.kept)
	c.live = in
	return old.close()
}
