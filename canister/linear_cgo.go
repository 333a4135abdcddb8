package canister

// #include "linear.h"
import "C"

import (
	"fmt"
	"runtime"
	"syscall"
	"unsafe"

	"github.com/bytecodealliance/wasmtime-go/v48"

	"github.com/lockstep-raft/lockstep/memstore"
)

// setLinearMemories makes the engine use the memories of linear.c.
func setLinearMemories(cfg *wasmtime.Config) {
	C.lockstep_linear_configure(*(*unsafe.Pointer)(unsafe.Pointer(cfg))) // the binding's Config is this pointer
	runtime.KeepAlive(cfg)
}

// shrinkTo undoes memory.grow between two calls. It costs as much as the discarded pages that were touched.
//
// The engine has no such operation. It keeps one copy of a host memory's length, which compiled code reads, and
// refreshes it after every growth, also by no pages (Instance::memory_grow). Its API does not promise that, so the
// result is checked.
func (in *instance) shrinkTo(size memstore.PageCount) error {
	if in.size() <= size {
		return nil
	}
	if e := C.lockstep_linear_shrink(C.uintptr_t(in.path.base()), C.size_t(size.Bytes())); e != 0 {
		return fmt.Errorf("shrink memory to %d bytes: mmap: %w; see vm.max_map_count", size.Bytes(), syscall.Errno(e))
	}
	if _, err := in.mem.Grow(in.store, 0); err != nil {
		return fmt.Errorf("shrink memory to %d bytes: %w", size.Bytes(), err)
	}
	if in.path.resized(); in.size() != size {
		return fmt.Errorf("shrink memory to %d bytes: the engine still reports %d", size.Bytes(), in.size().Bytes())
	}
	return nil
}
