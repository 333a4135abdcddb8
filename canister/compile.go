//go:build cgo

package canister

import (
	"errors"
	"fmt"
	"sync"

	"github.com/bytecodealliance/wasmtime-go/v48"
)

// compilation is a running or finished compilation of one module, shared by all callers.
type compilation struct {
	key    cacheKey
	hash   ModuleHash
	once   sync.Once
	module *Module
	err    error
}

// Compile compiles a program or loads it from the cache. It returns a *program.Refusal for an invalid program; other
// errors are host failures. Concurrent calls for one program share one compilation, even across processes that share a
// cache.
func (e *Engine) Compile(p *Program) (*Module, error) {
	m, err := e.compileOnce(p)
	if err == nil {
		e.awaitUser(m)
	}
	return m, err
}

func (e *Engine) compileOnce(p *Program) (*Module, error) {
	if m := e.moduleOf(p); m != nil {
		return m, nil
	}

	key := e.cacheKey(e.optimizing, p)
	e.mu.Lock()
	if e.modules == nil {
		e.mu.Unlock()
		return nil, errors.New("compile module: the engine is closed")
	}
	e.busy.Add(1)
	defer e.leave()
	c := e.modules[key]
	if c == nil {
		c = &compilation{key: key, hash: p.Hash}
		e.modules[key] = c
	}
	e.mu.Unlock()

	c.once.Do(func() {
		c.module, c.err = e.newModule(p)
		e.mu.Lock()
		defer e.mu.Unlock()
		if c.err != nil {
			delete(e.modules, key) // a host failure is not cached
			return
		}
		e.programs[p] = c.module
		c.module.compilation = c
		if !e.config.Replica || e.config.Warmup > 0 {
			e.startWarmupLocked(c.module)
		}
	})
	return c.module, c.err
}

// moduleOf returns the module that this engine has already compiled for p. It looks p up by pointer, which avoids
// hashing the code. It returns nil if there is no such module or the engine is closed.
func (e *Engine) moduleOf(p *Program) *Module {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.modules == nil {
		return nil
	}
	return e.programs[p]
}

// Compiled returns the number of modules that the engine has compiled, not counting cache hits.
func (e *Engine) Compiled() uint64 { return e.compiled.Load() }

// CacheMisses returns how often a valid module's code was not yet in EngineConfig.CacheDir. The engine has then compiled
// it, or waited for another process to do so.
func (e *Engine) CacheMisses() uint64 { return e.misses.Load() }

// source is the input of a compiler.
type source struct {
	program *Program
	probed  []byte // the program's code with coverage probes; if it is not nil, it replaces program.Metered()
}

// newModule compiles p with the compiler that the level asks for, or else with Cranelift.
func (e *Engine) newModule(p *Program) (m *Module, err error) {
	defer releaseCompilerMemory(p)

	probed, probes := e.probed(p)
	src := source{program: p, probed: probed}
	m = &Module{Program: p, Probes: probes}

	if e.startsOnBaseline(p) {
		// Any failure leaves the decision to Cranelift, so Winch can neither refuse a module nor stop a replica. An
		// invalid module or a broken cache fails there again.
		if m.first, err = e.load(e.baseline, src); err == nil {
			if e.config.OptLevel == OptTiered {
				m.source = &src
			}
			return m, nil
		}
	}

	if m.first, err = e.load(e.optimizing, src); err != nil {
		return nil, err
	}
	return m, nil
}

// load returns b's code for src, from the cache directory or else from the compiler.
func (e *Engine) load(b *backend, src source) (*nativeCode, error) {
	compiled, err := e.throughCache(b, src)
	if err != nil {
		return nil, err
	}

	code := &nativeCode{compiled: compiled, backend: b}
	if err := code.fitStack(src.program); err != nil {
		code.close()
		return nil, err
	}
	return code, nil
}

// compile validates src and runs b's compiler on it.
func (e *Engine) compile(b *backend, src source) (*wasmtime.Module, error) {
	wasm, err := e.validCode(src.program)
	if err != nil {
		return nil, err
	}
	return e.compileValid(b, src, wasm)
}

// compileValid runs b's compiler on src, whose metered code is known to be valid.
func (e *Engine) compileValid(b *backend, src source, metered []byte) (*wasmtime.Module, error) {
	wasm := metered
	if src.probed != nil {
		wasm = src.probed
	}
	m, err := wasmtime.NewModule(b.engine, wasm)
	if err != nil {
		return nil, fmt.Errorf("compile module %s: %w", src.program.Hash, err)
	}
	e.compiled.Add(1)
	return m, nil
}
