//go:build cgo

package canister

import "github.com/bytecodealliance/wasmtime-go/v48"

// The compilers. The Go binding has no name for WASMTIME_STRATEGY_WINCH.
const (
	cranelift                   = wasmtime.StrategyCranelift
	winch     wasmtime.Strategy = 2
)

// setting is an option of the engine, with its value.
type setting struct {
	name  string
	value any
	apply func(*wasmtime.Config)
}

func set[T any](name string, setter func(*wasmtime.Config, T), value T) setting {
	return setting{name, value, func(c *wasmtime.Config) { setter(c, value) }}
}

// settings returns every option that affects results or compiled code, so that new engine defaults cannot change them.
// They are part of the cache key: the engine would load code that was compiled with other values of some of them.
func (c EngineConfig) settings(compiler wasmtime.Strategy) []setting {
	type config = *wasmtime.Config
	level := wasmtime.OptLevelSpeed
	switch {
	case c.OptLevel == OptNone, compiler == winch: // with Winch, Cranelift compiles only the trampolines
		level = wasmtime.OptLevelNone
	case c.OptLevel == OptSpeedAndSize:
		level = wasmtime.OptLevelSpeedAndSize
	}
	return []setting{
		set("strategy", config.SetStrategy, compiler),
		set("opt-level", config.SetCraneliftOptLevel, level),
		set("fuel", config.SetConsumeFuel, false), // the module counts its own fuel: see Program.Metered
		set("nan-canonicalization", config.SetCraneliftNanCanonicalization, true),
		set("threads", config.SetWasmThreads, false),
		set("relaxed-simd", config.SetWasmRelaxedSIMD, false),
		set("relaxed-simd-deterministic", config.SetWasmRelaxedSIMDDeterministic, true),
		set("simd", config.SetWasmSIMD, true),
		set("bulk-memory", config.SetWasmBulkMemory, true),
		set("multi-value", config.SetWasmMultiValue, true),
		set("reference-types", config.SetWasmReferenceTypes, true),
		set("tail-call", config.SetWasmTailCall, compiler != winch), // an engine that asks Winch for them aborts the process
		set("multi-memory", config.SetWasmMultiMemory, c.Probes),    // Prepare refuses modules that use it themselves
		set("memory64", config.SetWasmMemory64, true),
		set("function-references", config.SetWasmFunctionReferences, false),
		set("gc", config.SetWasmGC, false),
		set("exceptions", config.SetWasmExceptions, false),
		set("wide-arithmetic", config.SetWasmWideArithmetic, false),
		set("epoch-interruption", config.SetEpochInterruption, false),
		set("memory-init-cow", config.SetMemoryInitCOWSet, false), // memstore maps the memory's contents itself
	}
}

// configure returns the engine's configuration.
func configure(settings []setting) *wasmtime.Config {
	cfg := wasmtime.NewConfig()
	for _, s := range settings {
		s.apply(cfg)
	}
	setLinearMemories(cfg)
	return cfg
}
