//go:build cgo

package canister

import (
	"sync"

	"github.com/bytecodealliance/wasmtime-go/v48"

	"github.com/lockstep-raft/lockstep/canister/program"
)

// backendConfig describes a backend.
type backendConfig struct {
	compiler wasmtime.Strategy
	settings []setting
	callPath CallPath
	// stackBytes is the limit on native stack. It is above program.NativeStackBytes only in a module's own backend.
	stackBytes uint64
	// serial makes the backend compile on the caller's thread instead of all cores. The code is the same.
	serial bool
}

// backend returns the usual configuration of a backend with the given compiler.
func (c EngineConfig) backend(compiler wasmtime.Strategy) backendConfig {
	return backendConfig{compiler: compiler, settings: c.settings(compiler), callPath: c.CallPath,
		stackBytes: program.NativeStackBytes}
}

// backend is a wasmtime engine, which has one compiler, together with the host functions for its instances.
type backend struct {
	backendConfig
	engine *wasmtime.Engine
	linker *wasmtime.Linker // for modules with a 32-bit memory, or none

	mu   sync.Mutex
	wide *wasmtime.Linker // for modules with a 64-bit memory; nil until one runs
}

func newBackend(c backendConfig) (*backend, error) {
	config := configure(c.settings)
	config.SetParallelCompilation(!c.serial)
	setNativeStack(config, c.stackBytes)
	engine := wasmtime.NewEngineWithConfig(config)

	linker, err := newLinker(engine, c.callPath, false)
	if err != nil {
		engine.Close()
		return nil, err
	}
	return &backend{backendConfig: c, engine: engine, linker: linker}, nil
}

func (b *backend) linkerFor(p *Program) (_ *wasmtime.Linker, err error) {
	if !p.Wide {
		return b.linker, nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.wide == nil {
		b.wide, err = newLinker(b.engine, b.callPath, true)
	}
	return b.wide, err
}

func (b *backend) close() {
	b.linker.Close()
	if b.wide != nil {
		b.wide.Close()
	}
	b.engine.Close()
}

// nativeCode is a program as one compiler has compiled it.
type nativeCode struct {
	compiled    *wasmtime.Module
	backend     *backend // runs the code
	ownsBackend bool     // no other code uses the backend
	noStack     error    // why the code lacks the stack of its own that it needs
}

func (c *nativeCode) close() {
	c.compiled.Close()
	if c.ownsBackend {
		c.backend.close()
	}
}
