package canister

// #include <stdlib.h>
// #include "call.h"
import "C"

import (
	"errors"
	"fmt"
	"runtime"
	"runtime/cgo"
	"unsafe"

	"github.com/bytecodealliance/wasmtime-go/v48"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/canister/systemapi"
)

// thinCall is the callPath that uses the engine's C API directly. It crosses the cgo boundary once per call and once
// per host call, and does not allocate.
type thinCall struct {
	store  *wasmtime.Store
	run    *C.lockstep_run
	handle cgo.Handle // of the thinCall itself
	host   *systemapi.Host
	words  [systemapi.MaxParams]uint64 // the arguments of the running host call
}

func newThinCall(in *instance) *thinCall {
	store, mem, meter := in.store, in.mem, in.meter
	c := &thinCall{store: store, host: in.host}
	c.handle = cgo.NewHandle(c)
	c.run = (*C.lockstep_run)(C.calloc(1, C.sizeof_lockstep_run))
	c.run.context = unsafe.Pointer(store.Context())
	c.run.meter = *(*C.lockstep_global)(unsafe.Pointer(meter)) // the binding's Global is this struct and nothing else
	c.run.host = C.uintptr_t(c.handle)
	if bytes := in.code.ownStack(); bytes > 0 {
		c.run.own_stack = ownStackSize(bytes)
	}
	if mem != nil {
		c.run.memory = *(*C.lockstep_memory)(unsafe.Pointer(mem)) // the binding's Memory is this struct and nothing else
		c.run.has_memory = 1
	}
	c.resized()
	return c
}

func (c *thinCall) call(f *wasmtime.Func, args []uint64, fuel uint64) (callEnd, error) {
	c.run._func = *(*C.lockstep_func)(unsafe.Pointer(f)) // the binding's Func has the layout of this C struct
	c.run.fuel = C.uint64_t(fuel)
	c.run.nargs = C.int(len(args))
	for i, a := range args {
		c.run.args[i] = C.uint64_t(a)
	}

	switch C.lockstep_call(c.run) {
	case C.LOCKSTEP_RETURNED:
		return callEnd{kind: callReturned, left: uint64(c.run.fuel)}, nil
	case C.LOCKSTEP_TRAPPED:
		return callEnd{kind: callTrapped, trap: trapCode(c.run.trap), left: uint64(c.run.fuel)}, nil
	case C.LOCKSTEP_STOPPED:
		return callEnd{kind: callStopped, left: uint64(c.run.fuel)}, nil
	case C.LOCKSTEP_NO_STACK:
		return callEnd{}, ownStackError(c.run.own_stack, c.run.stack_errno)
	}
	runtime.KeepAlive(c.store)
	return callEnd{}, errors.New(C.GoString(&c.run.message[0]))
}

func (c *thinCall) memory() []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(c.run.base)), uint64(c.run.size))
}

func (c *thinCall) size() uint64  { return uint64(c.run.size) }
func (c *thinCall) base() uintptr { return uintptr(unsafe.Pointer(c.run.base)) }
func (c *thinCall) resized()      { C.lockstep_look(c.run) }

// fuel returns the remaining fuel while a host function runs, and setFuel sets it. Both use a copy of the module's fuel
// counter, which the C code loads before each host call and stores back after it.
func (c *thinCall) fuel() (uint64, error) { return uint64(c.run.fuel), nil }

func (c *thinCall) setFuel(fuel uint64) error {
	c.run.fuel = C.uint64_t(fuel)
	return nil
}

func (c *thinCall) close() {
	c.handle.Delete()
	C.free(unsafe.Pointer(c.run))
	c.run = nil
}

// thinDefine adds the host function systemapi.Funcs(wide)[i] to the linker, through the engine's C API.
func thinDefine(linker *wasmtime.Linker, wide bool, i int) error {
	f := systemapi.Funcs(wide)[i]
	env := C.uintptr_t(i) << 1
	if wide {
		env |= 1
	}
	typ := engineType(f.Type)
	defer runtime.KeepAlive(typ)
	defer runtime.KeepAlive(linker)
	// The Go binding's Linker and FuncType each begin with the C pointer that they wrap.
	ok := C.lockstep_define(*(*unsafe.Pointer)(unsafe.Pointer(linker)),
		(*C.char)(unsafe.Pointer(unsafe.StringData(f.Module))), C.size_t(len(f.Module)),
		(*C.char)(unsafe.Pointer(unsafe.StringData(f.Name))), C.size_t(len(f.Name)),
		*(*unsafe.Pointer)(unsafe.Pointer(typ)), env)
	if ok != 0 {
		return fmt.Errorf("the engine refuses host function %d", i)
	}
	return nil
}

// lockstepHostCall is the Go entry point for host calls from C. Its result says whether the canister must trap.
//
//export lockstepHostCall
func lockstepHostCall(handle C.uintptr_t, index C.uintptr_t, raw *C.lockstep_raw) C.int {
	c := cgo.Handle(handle).Value().(*thinCall)
	// index is the env of thinDefine: the function's number, doubled, plus 1 for a 64-bit memory.
	f := systemapi.Funcs(index&1 != 0)[index>>1]
	params, results := f.Type.Params, f.Type.Results

	slots := unsafe.Slice((*[2]uint64)(unsafe.Pointer(raw)), max(len(params), len(results)))
	words := c.words[:len(params)]
	for i, t := range params {
		words[i] = slots[i][0]
		if t == program.I32 || t == program.F32 {
			words[i] &= 0xffffffff // a 32-bit value fills only the low half of its slot
		}
	}

	result, err := c.host.Dispatch(f, words)
	if err != nil {
		return 1
	}
	if len(results) > 0 {
		slots[0][0] = result
	}
	return 0
}
