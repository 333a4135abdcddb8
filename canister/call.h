// The engine's C interface as the thin call path uses it. The declarations
// repeat those of wasmtime 48 (wasmtime/extern.h, func.h, global.h, linker.h,
// trap.h, val.h); the Go binding links the library.

#ifndef LOCKSTEP_CALL_H
#define LOCKSTEP_CALL_H

#include <stddef.h>
#include <stdint.h>

typedef struct { uint64_t store; uintptr_t private; } lockstep_func;
typedef struct { struct { uint64_t store; uint32_t private1; }; uint32_t private2; } lockstep_memory;
typedef union { uint64_t word; uint64_t vector[2]; } lockstep_raw;
typedef struct { uint64_t store; uint32_t a, b, c; } lockstep_global;
typedef struct { uint64_t lo, hi, rest; } lockstep_bits;
typedef struct { uint8_t kind; lockstep_bits of; } lockstep_val;
enum { LOCKSTEP_I64 = 1 }; // a kind of lockstep_val

// How a call ended.
enum { LOCKSTEP_RETURNED, LOCKSTEP_TRAPPED, LOCKSTEP_STOPPED, LOCKSTEP_FAILED, LOCKSTEP_NO_STACK };

// The functions that a trap ended, by index, the innermost first. The engine records no more than LOCKSTEP_FRAMES.
enum { LOCKSTEP_FRAMES = 20 };
typedef struct { uint32_t count, funcs[LOCKSTEP_FRAMES]; } lockstep_trace;

// One instance's side of its calls. It lives in C memory, since both sides
// keep a pointer to it.
typedef struct {
	void *context;          // of the store
	lockstep_memory memory;
	int has_memory;
	lockstep_global meter;  // the module's fuel counter
	uintptr_t host;         // handle of the Go side
	size_t own_stack;       // bytes of stack to map for each call; 0 to use the thread's
	lockstep_func func;     // to call
	uint64_t args[2];       // for a function that takes two numbers of 64 bits
	int nargs;              // 0 or 2
	uint64_t fuel;          // before the call to run on, then what is left; in a host call what is left, to be changed
	uint64_t size;          // of the memory, in bytes, when last control came back
	uint8_t *base;
	int stopped;            // a host function has stopped the call
	uint8_t trap;           // code, if LOCKSTEP_TRAPPED
	char message[256];      // if LOCKSTEP_FAILED
	int stack_errno;        // if LOCKSTEP_NO_STACK
	lockstep_trace trace;   // if LOCKSTEP_TRAPPED or LOCKSTEP_STOPPED
} lockstep_run;

void lockstep_look(lockstep_run *run); // sets size and base
int lockstep_call(lockstep_run *run);
void lockstep_frames(lockstep_trace *to, const void *trap, const void *err); // of the one that is not NULL
int lockstep_define(void *linker, const char *module, size_t module_len, const char *name, size_t name_len,
		const void *type, uintptr_t index);

#endif
