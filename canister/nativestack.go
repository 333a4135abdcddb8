//go:build cgo

package canister

import (
	"errors"
	"fmt"

	"github.com/bytecodealliance/wasmtime-go/v48"

	"github.com/lockstep-raft/lockstep/canister/program"
)

// fitStack gives the code of p enough native stack to reach p's counted limit on stack depth.
//
// For nearly all modules the thread's stack is enough. Any other module gets a stack of its own for each call
// (ownstack.c). It also gets a backend of its own, because the limit on native stack is a setting of the engine. If the
// host cannot map such a stack, Cranelift's code stays on the thread's stack, where only a deep recursion fails. For
// Winch's code that is an error, since Cranelift's frames may be smaller.
func (c *nativeCode) fitStack(p *Program) error {
	frames, err := frameSizes(compiledImage(c.compiled), c.backend.compiler)
	if err != nil {
		return fmt.Errorf("read the frame sizes of module %s: %w", p.Hash, err)
	}
	need := p.NativeStack(frames)
	if need <= c.backend.stackBytes {
		return nil
	}

	if c.noStack = probeOwnStack(need); c.noStack != nil {
		if c.backend.compiler == winch {
			return c.noStack
		}
		return nil
	}

	config := c.backend.backendConfig
	config.stackBytes = need
	config.callPath = CallThin // only this path can switch stacks
	own, err := newBackend(config)
	if err != nil {
		return err
	}
	moved, err := moveModule(c.compiled, own.engine)
	if err != nil {
		own.close()
		return fmt.Errorf("give module %s its own stack: %w", p.Hash, err)
	}

	c.close()
	*c = nativeCode{compiled: moved, backend: own, ownsBackend: true}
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

// ownStack returns the native stack that each call into the code must map, in bytes, or 0 if it runs on the thread's
// stack.
func (c *nativeCode) ownStack() uint64 {
	if c.backend.stackBytes == program.NativeStackBytes {
		return 0
	}
	return c.backend.stackBytes
}

// overflowError returns the host failure for an execution that reached the engine's limit on native stack.
func (c *nativeCode) overflowError() error {
	const text = "the native stack ran out before the limit on stack depth"
	if c.noStack != nil {
		return fmt.Errorf("%s: %w", text, c.noStack)
	}
	return errors.New(text + ", which no module may achieve; replicas with other compilers may disagree")
}
