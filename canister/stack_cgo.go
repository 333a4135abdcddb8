package canister

/*
#cgo linux LDFLAGS: -Wl,-wrap,pthread_create
#include <pthread.h>
#include <stddef.h>
#include "ownstack.h"

// Declared in wasmtime/async.h. The Go binding does not expose it.
extern void wasmtime_config_async_stack_size_set(void *config, size_t size);
// Declared in wasmtime/module.h, and not exposed either.
extern void wasmtime_module_image_range(const void *module, void **start, void **end);

// The stack that a new thread gets, in bytes.
static size_t lockstep_thread_stack(void) {
	pthread_attr_t attr;
	size_t size = 0;
	if (pthread_attr_init(&attr) == 0) {
		pthread_attr_getstacksize(&attr, &size);
		pthread_attr_destroy(&attr);
	}
	return size;
}
*/
import "C"

import (
	"fmt"
	"runtime"
	"syscall"
	"unsafe"

	"github.com/bytecodealliance/wasmtime-go/v48"

	"github.com/lockstep-raft/lockstep/canister/program"
)

// stackMargin is the room below the engine's limit on native stack, for host functions, the engine and the Go runtime.
const stackMargin = 4 << 20

// checkNativeStack checks that the threads' stacks are larger than the engine's native stack limit.
func checkNativeStack() error {
	const need = program.NativeStackBytes + stackMargin
	size := uint64(C.lockstep_thread_stack())
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_STACK, &limit); err != nil {
		return fmt.Errorf("read the limit on stacks: %w", err)
	}
	if size = min(size, limit.Cur); size < need {
		return fmt.Errorf("threads have %d KiB of stack, canisters need %d, and the limit could not be raised: "+
			"see 'ulimit -Hs'", size>>10, need>>10)
	}
	return nil
}

// setNativeStack sets the engine's native stack limit. The engine requires the async stack size to be at least as
// large, although no async stacks are ever allocated.
func setNativeStack(cfg *wasmtime.Config, bytes uint64) {
	// The binding's Config begins with the C pointer that it wraps.
	C.wasmtime_config_async_stack_size_set(*(*unsafe.Pointer)(unsafe.Pointer(cfg)), C.size_t(bytes))
	runtime.KeepAlive(cfg)
	cfg.SetMaxWasmStack(int(bytes))
}

// compiledImage returns the ELF file of a compiled module. It is not a copy, and is valid until m is closed.
func compiledImage(m *wasmtime.Module) []byte {
	var start, end unsafe.Pointer
	// The binding's Module begins with the C pointer that it wraps.
	C.wasmtime_module_image_range(*(*unsafe.Pointer)(unsafe.Pointer(m)), &start, &end)
	runtime.KeepAlive(m)
	return unsafe.Slice((*byte)(start), uintptr(end)-uintptr(start))
}

// ownStackSize returns the size of the mapping that gives a module the given bytes of native stack.
func ownStackSize(bytes uint64) C.size_t {
	const unit = 1 << 20
	return C.size_t((bytes + stackMargin + unit - 1) / unit * unit)
}

// probeOwnStack returns an error if the host cannot map the given bytes of native stack now.
func probeOwnStack(bytes uint64) error {
	size := ownStackSize(bytes)
	if errno := C.lockstep_probe_stack(size); errno != 0 {
		return ownStackError(size, errno)
	}
	return nil
}

func ownStackError(size C.size_t, errno C.int) error {
	return fmt.Errorf("map %d MiB of stack for a module with large frames: %w; "+
		"see 'ulimit -v', 'ulimit -d' and vm.overcommit_memory", size>>20, syscall.Errno(errno))
}
