package canister

// #include "call.h"
import "C"

import (
	"runtime"
	"unsafe"

	"github.com/bytecodealliance/wasmtime-go/v48"
)

// maxFrames is the maximum number of frames in a backtrace.
const maxFrames = C.LOCKSTEP_FRAMES

func framesOf(t *C.lockstep_trace) []uint32 {
	return unsafe.Slice((*uint32)(unsafe.Pointer(&t.funcs[0])), t.count)
}

func (c *thinCall) frames() []uint32 { return framesOf(&c.run.trace) }

// frames returns the stack of the last call's trap. It calls the engine's C API, because the Go binding reports no
// frames for a call that a host function aborted. The binding's Trap and Error types hold the C pointer in their first
// field.
func (c *stockCall) frames() []uint32 {
	var trace C.lockstep_trace
	switch end := c.ended.(type) {
	case *wasmtime.Trap:
		C.lockstep_frames(&trace, *(*unsafe.Pointer)(unsafe.Pointer(end)), nil)
	case *wasmtime.Error:
		C.lockstep_frames(&trace, nil, *(*unsafe.Pointer)(unsafe.Pointer(end)))
	}
	runtime.KeepAlive(c)
	return framesOf(&trace)
}
