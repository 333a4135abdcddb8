//go:build cgo

package canister

import (
	"strings"

	"github.com/bytecodealliance/wasmtime-go/v48"

	"github.com/lockstep-raft/lockstep/canister/program"
)

// Validate returns the *program.Refusal that Compile would return, or nil. It is much cheaper than Compile.
func (e *Engine) Validate(p *Program) error {
	_, err := e.validCode(p)
	return err
}

// validCode validates p and returns the binary that the engine compiles, p.Metered(). For an invalid program it returns
// a *program.Refusal.
func (e *Engine) validCode(p *Program) ([]byte, error) {
	// Validate the original first, since instrumentation could make an invalid module valid. Validate the metered
	// module last: refusals are stored, so their offsets must keep referring to p.Binary or p.Wasm.
	for _, wasm := range [][]byte{p.Binary, p.Wasm} {
		if err := e.validate(wasm); err != nil {
			return nil, err
		}
	}
	code := p.Metered()
	// The engine's error text is not used: it depends on how the fuel counter is encoded, which must not affect the
	// outcome.
	if e.validate(code) != nil {
		return nil, &program.Refusal{Offset: -1, Reason: "the engine's size limits leave no room for the fuel counter: " +
			"split the largest function, or export less"}
	}
	return code, nil
}

func (e *Engine) validate(wasm []byte) error {
	err := wasmtime.ModuleValidate(e.optimizing.engine, wasm)
	if err == nil {
		return nil
	}
	first, _, _ := strings.Cut(err.Error(), "\n")
	reason := "the engine finds it invalid: " + program.Printable(settledTexts.Replace(first))
	return &program.Refusal{Offset: -1, Reason: reason}
}

// settledTexts rewrites validation errors whose wording changed between engine versions back to the old wording. The
// reason for refusing a module is part of a message's outcome, so it must stay the same when old rounds are replayed.
var settledTexts = strings.NewReplacer("invalid memop alignment: ", "malformed memop alignment: ")

// probed returns p's code instrumented with coverage probes, and a description of the probes. It returns nil if
// EngineConfig.Probes is not set, or if the program has no memory, is invalid, or would exceed a limit of the engine
// with the probes.
func (e *Engine) probed(p *Program) ([]byte, *program.Probes) {
	if !e.config.Probes || !p.HasMemory || e.validate(p.Wasm) != nil {
		return nil, nil
	}
	code, probes := p.Probed()
	if e.validate(code) != nil {
		return nil, nil
	}
	return code, probes
}
