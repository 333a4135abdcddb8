//go:build cgo

package canister

import (
	"errors"
	"fmt"

	"github.com/bytecodealliance/wasmtime-go/v48"

	"github.com/lockstep-raft/lockstep/canister/program"
)

// fitStack gives m enough native stack to reach its counted limit on stack depth.
//
// For nearly all modules the thread's stack is enough. Any other module gets a stack of its own for each call
// (ownstack.c). It also gets an engine of its own, because the limit on native stack is a setting of the engine. If the
// host cannot map such a stack, the module stays on the thread's stack, where only a deep recursion fails.
func (m *Module) fitStack() error {
	frames, err := frameSizes(compiledImage(m.compiled))
	if err != nil {
		return fmt.Errorf("read the frame sizes of module %s: %w", m.Program.Hash, err)
	}
	need := m.Program.NativeStack(frames)
	if need <= m.engine.stackBytes {
		return nil
	}
	if m.noStack = probeOwnStack(need); m.noStack != nil {
		return nil
	}
	config := m.engine.config
	config.CallPath = CallThin // only this path can switch stacks
	own, err := newEngine(config, need)
	if err != nil {
		return err
	}
	moved, err := moveModule(m.compiled, own.engine)
	if err != nil {
		own.Close()
		return fmt.Errorf("give module %s its own stack: %w", m.Program.Hash, err)
	}
	m.compiled.Close()
	m.compiled, m.engine = moved, own
	return nil
}

// moveModule returns a copy of m that belongs to another engine.
func moveModule(m *wasmtime.Module, to *wasmtime.Engine) (*wasmtime.Module, error) {
	code, err := m.Serialize()
	if err != nil {
		return nil, err
	}
	return wasmtime.NewModuleDeserialize(to, code)
}

// ownStack returns the native stack that each call into m must map, in bytes, or 0 if m runs on the thread's stack.
func (m *Module) ownStack() uint64 {
	if m.engine.stackBytes == program.NativeStackBytes {
		return 0
	}
	return m.engine.stackBytes
}

// overflowError returns the host failure for an execution that reached the engine's limit on native stack.
func (m *Module) overflowError() error {
	const text = "the native stack ran out before the limit on stack depth"
	if m.noStack != nil {
		return fmt.Errorf("%s: %w", text, m.noStack)
	}
	return errors.New(text + ", which no module may achieve; replicas with other compilers may disagree")
}
