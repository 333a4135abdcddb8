//go:build cgo

package canister

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bytecodealliance/wasmtime-go/v48"

	"github.com/lockstep-raft/lockstep/canister/program"
)

// engineVersion identifies the engine, and so the compiled modules that it can load.
const engineVersion = "wasmtime-48.0.0"

// EngineVersion returns the name and version of the linked engine. It is empty without cgo, where there is no engine.
func EngineVersion() string { return engineVersion }

// EngineCompatibility returns the engine version that replicas compare when they connect. It is older than the linked
// version, because this program reproduces the older version's results, fuel counts and error texts exactly. The value
// stays the same as long as TestOutcomesOfEngine44 passes, so a cluster can upgrade its engine one replica at a time.
// It is empty without cgo.
func EngineCompatibility() string { return "wasmtime-44.0.0" }

// Engine compiles and runs modules. A replica needs only one. It is safe for concurrent use.
type Engine struct {
	config EngineConfig
	// optimizing has Cranelift. It validates all modules, so that a refusal does not depend on the compiler.
	optimizing *backend
	// baseline has Winch. It is nil unless the level uses Winch, and Winch supports this CPU.
	baseline *backend

	// mu guards modules, programs and cleanup. modules is nil once the engine is closed. busy counts the running work
	// that Close waits for; see enter.
	mu       sync.Mutex
	modules  map[cacheKey]*compilation
	programs map[*Program]*Module
	cleanup  cleanup
	busy     sync.WaitGroup
	// background is held during a background compilation, so that those use one core together.
	background sync.Mutex

	queryBudget queryBudget

	compiled atomic.Uint64
	misses   atomic.Uint64
}

// NewEngine starts an engine. It installs the engine's signal handlers in the
// process, ahead of those of memstore.
func NewEngine(c EngineConfig) (*Engine, error) {
	if err := c.Validate(); err != nil {
		return nil, fmt.Errorf("engine configuration: %w", err)
	}
	if err := checkNativeStack(); err != nil {
		return nil, err
	}

	if c.Replica {
		limitSpareCHeap()
	}

	e := &Engine{config: c, modules: make(map[cacheKey]*compilation), programs: make(map[*Program]*Module)}
	e.queryBudget.limit = c.QueryBytes
	var err error
	if e.optimizing, err = newBackend(c.backend(cranelift)); err != nil {
		return nil, err
	}

	wantsWinch := c.OptLevel == OptBaseline || c.OptLevel == OptTiered
	if wantsWinch && winchSupportsCPU() {
		if e.baseline, err = newBackend(c.backend(winch)); err != nil {
			e.optimizing.close()
			return nil, err
		}
	}
	return e, nil
}

// enter reports whether the engine is open. If so, it stays open until the caller has called leave.
func (e *Engine) enter() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.modules == nil {
		return false
	}
	e.busy.Add(1)
	return true
}

func (e *Engine) leave() { e.busy.Done() }

// Close waits for running calls of Compile, then frees the engine and its modules. Close its canisters first. A
// background compilation of OptTiered cannot be interrupted: it runs to its end, and its result is dropped.
func (e *Engine) Close() {
	e.mu.Lock()
	modules := e.modules
	e.modules = nil
	stopTimer(&e.cleanup.timer)
	e.mu.Unlock()
	e.busy.Wait()

	for _, c := range modules {
		if c.module != nil {
			c.module.close()
		}
	}
	e.optimizing.close()
	if e.baseline != nil {
		e.baseline.close()
	}
}

// ParseWAT converts WebAssembly text to the binary format.
func ParseWAT(text []byte) ([]byte, error) {
	wasm, err := wasmtime.Wat2Wasm(string(text))
	if err != nil {
		return nil, fmt.Errorf("parse WebAssembly text: %w", err)
	}
	return wasm, nil
}

// Module is a compiled program. It belongs to its engine and may be used by
// many canisters at once.
type Module struct {
	Program *Program
	// Probes describes the module's probes; nil if it has none.
	Probes *program.Probes

	compilation *compilation
	usage       usage

	// first is the native code that Compile produced. With OptTiered, optimized may replace it (tier.go).
	first     *nativeCode
	optimized atomic.Pointer[nativeCode]
	// source is the input of that compilation, or nil if first is the final code.
	source     *source
	optimizing sync.Once
	warmup     *time.Timer   // guarded by Engine.mu
	usedFuel   atomic.Uint64 // counted until the module is hot
	// instantiating is held for reading while an instance is made, so that its code is not freed meanwhile.
	instantiating sync.RWMutex

	named sync.Once
	names *[]string // function names by index, for backtraces
}

// code returns the native code for new instances of the module.
func (m *Module) code() *nativeCode {
	if optimized := m.optimized.Load(); optimized != nil {
		return optimized
	}
	return m.first
}

// replaceCode gives new instances the optimized code. Each instance holds a reference of the engine's to its own code,
// so the first code is unmapped when the last of its instances is closed.
func (m *Module) replaceCode(optimized *nativeCode) {
	m.instantiating.Lock()
	defer m.instantiating.Unlock()

	m.optimized.Store(optimized)
	m.first.compiled.Close() // a second Close does nothing
}

func (m *Module) close() {
	stopTimer(&m.warmup)
	stopTimer(&m.usage.expiry)
	m.first.close()
	if optimized := m.optimized.Load(); optimized != nil {
		optimized.close()
	}
}
