package canister

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// headerClaims is C code that compiles only if this package's declarations match the engine's headers.
const headerClaims = `
#include <wasmtime.h>
#include "call.h"
#define SAME_SIZE(a, b) _Static_assert(sizeof(a) == sizeof(b) && _Alignof(a) == _Alignof(b), #a)
#define SAME_PLACE(a, m, b, n) _Static_assert(offsetof(a, m) == offsetof(b, n), #a "." #m)

// call.h
SAME_SIZE(lockstep_func, wasmtime_func_t);
SAME_SIZE(lockstep_memory, wasmtime_memory_t);
SAME_PLACE(lockstep_memory, private2, wasmtime_memory_t, __private2);
SAME_SIZE(lockstep_raw, wasmtime_val_raw_t);

// linear.h
#include "linear.h"
SAME_SIZE(lockstep_linear, wasmtime_linear_memory_t);
SAME_PLACE(lockstep_linear, get, wasmtime_linear_memory_t, get_memory);
SAME_PLACE(lockstep_linear, grow, wasmtime_linear_memory_t, grow_memory);
SAME_PLACE(lockstep_linear, free, wasmtime_linear_memory_t, finalizer);
SAME_SIZE(lockstep_creator, wasmtime_memory_creator_t);
SAME_PLACE(lockstep_creator, create, wasmtime_memory_creator_t, new_memory);
uint8_t *(*linear_get)(void *, size_t *, size_t *) = (wasmtime_memory_get_callback_t)0;
wasmtime_error_t *(*linear_grow)(void *, size_t) = (wasmtime_memory_grow_callback_t)0;
wasmtime_error_t *(*linear_create)(void *, const wasm_memorytype_t *, size_t, size_t, size_t, size_t,
	wasmtime_linear_memory_t *) = (wasmtime_new_memory_callback_t)0;
void (*creator_set)(wasm_config_t *, wasmtime_memory_creator_t *) = wasmtime_config_host_memory_creator_set;
wasmtime_error_t *(*error_new)(const char *) = wasmtime_error_new;

// globals_cgo.go
_Static_assert(LOCKSTEP_I64 == WASMTIME_I64, "kind of the fuel counter");
SAME_SIZE(lockstep_global, wasmtime_global_t);
SAME_SIZE(lockstep_val, wasmtime_val_t);
SAME_PLACE(lockstep_val, of, wasmtime_val_t, of);
_Static_assert(WASMTIME_I32 == 0 && WASMTIME_I64 == 1 && WASMTIME_F32 == 2 && WASMTIME_F64 == 3 && WASMTIME_V128 == 4, "kinds of globals");

// execute.go
_Static_assert(WASMTIME_TRAP_CODE_STACK_OVERFLOW == 0 && WASMTIME_TRAP_CODE_MEMORY_OUT_OF_BOUNDS == 1 &&
	WASMTIME_TRAP_CODE_TABLE_OUT_OF_BOUNDS == 3 && WASMTIME_TRAP_CODE_INDIRECT_CALL_TO_NULL == 4 &&
	WASMTIME_TRAP_CODE_BAD_SIGNATURE == 5 && WASMTIME_TRAP_CODE_INTEGER_OVERFLOW == 6 &&
	WASMTIME_TRAP_CODE_INTEGER_DIVISION_BY_ZERO == 7 && WASMTIME_TRAP_CODE_BAD_CONVERSION_TO_INTEGER == 8 &&
	WASMTIME_TRAP_CODE_UNREACHABLE_CODE_REACHED == 9, "trapTexts");

// call.c: each function takes what it is given there.
typedef void *(*callback)(void *, void *, lockstep_raw *, size_t);
size_t (*size)(const wasmtime_context_t *, const wasmtime_memory_t *) = wasmtime_memory_data_size;
uint8_t *(*data)(wasmtime_context_t *, const wasmtime_memory_t *) = wasmtime_memory_data;
wasmtime_error_t *(*call)(wasmtime_context_t *, const wasmtime_func_t *, wasmtime_val_raw_t *, size_t, wasm_trap_t **) =
	wasmtime_func_call_unchecked;
wasmtime_error_t *(*define)(wasmtime_linker_t *, const char *, size_t, const char *, size_t, const wasm_functype_t *,
	wasmtime_func_unchecked_callback_t, void *, void (*)(void *)) = wasmtime_linker_define_func_unchecked;
wasm_trap_t *(*trap_new)(const char *, size_t) = wasmtime_trap_new;
bool (*trap_code)(const wasm_trap_t *, wasmtime_trap_code_t *) = wasmtime_trap_code;
typedef struct { size_t size; void **data; } frame_vec;
SAME_SIZE(frame_vec, wasm_frame_vec_t);
SAME_PLACE(frame_vec, data, wasm_frame_vec_t, data);
void (*trap_trace)(const wasm_trap_t *, wasm_frame_vec_t *) = wasm_trap_trace;
void (*error_trace)(const wasmtime_error_t *, wasm_frame_vec_t *) = wasmtime_error_wasm_trace;
uint32_t (*frame_func)(const wasm_frame_t *) = wasm_frame_func_index;
void (*frames_delete)(wasm_frame_vec_t *) = wasm_frame_vec_delete;
void (*global_get)(wasmtime_context_t *, const wasmtime_global_t *, wasmtime_val_t *) = wasmtime_global_get;
wasmtime_error_t *(*global_set)(wasmtime_context_t *, const wasmtime_global_t *, const wasmtime_val_t *) = wasmtime_global_set;
void (*stack)(wasm_config_t *, size_t) = wasmtime_config_async_stack_size_set; // stack_cgo.go
`

// TestHeaders checks this package's copy of the engine's C interface, which could silently go stale on an upgrade.
func TestHeaders(t *testing.T) {
	binding, err := exec.CommandContext(t.Context(), "go", "list", "-f", "{{.Dir}}", "github.com/bytecodealliance/wasmtime-go/v48").Output()
	if err != nil {
		t.Fatal(err)
	}
	here, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	c := exec.CommandContext(t.Context(), "cc", "-fsyntax-only", "-Werror", "-x", "c", "-I", here,
		"-I", filepath.Join(strings.TrimSpace(string(binding)), "build", "include"), "-")
	c.Stdin = strings.NewReader(headerClaims)
	if out, err := c.CombinedOutput(); err != nil {
		t.Errorf("the engine's headers say otherwise: %v\n%s", err, out)
	}
}
