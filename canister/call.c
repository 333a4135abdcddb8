#include "call.h"

#include <string.h>

#include "_cgo_export.h"
#include "ownstack.h"

typedef struct { size_t size; char *data; } byte_vec;
typedef struct { size_t size; void **data; } frame_vec;

typedef void *(*unchecked_callback)(void *env, void *caller, lockstep_raw *args, size_t len);

extern void *wasmtime_linker_define_func_unchecked(void *linker, const char *module, size_t module_len, const char *name,
		size_t name_len, const void *type, unchecked_callback call, void *env, void (*finalizer)(void *));
extern void *wasmtime_func_call_unchecked(void *ctx, const lockstep_func *f, lockstep_raw *args, size_t len, void **trap);
extern void wasmtime_global_get(void *ctx, const lockstep_global *g, lockstep_val *out);
extern void *wasmtime_global_set(void *ctx, const lockstep_global *g, const lockstep_val *val);
extern size_t wasmtime_memory_data_size(const void *ctx, const lockstep_memory *m);
extern uint8_t *wasmtime_memory_data(void *ctx, const lockstep_memory *m);
extern void *wasmtime_trap_new(const char *msg, size_t len);
extern _Bool wasmtime_trap_code(const void *trap, uint8_t *code);
extern void wasm_trap_delete(void *trap);
extern void wasmtime_error_message(const void *err, byte_vec *msg);
extern void wasmtime_error_delete(void *err);
extern void wasm_byte_vec_delete(byte_vec *);
extern void wasm_trap_trace(const void *trap, frame_vec *out);
extern void wasmtime_error_wasm_trace(const void *err, frame_vec *out);
extern uint32_t wasm_frame_func_index(const void *frame);
extern void wasm_frame_vec_delete(frame_vec *);

// The run that this thread is in. Execution does not change threads between
// lockstep_call and the host calls that come out of it.
static __thread lockstep_run *current;

void lockstep_look(lockstep_run *run) {
	if (run->has_memory) {
		run->size = wasmtime_memory_data_size(run->context, &run->memory);
		run->base = wasmtime_memory_data(run->context, &run->memory);
	}
}

// Copies the module's counter to run->fuel. An overdrawn counter reads as 0.
static void read_fuel(lockstep_run *run) {
	lockstep_val v;
	wasmtime_global_get(run->context, &run->meter, &v);
	run->fuel = (int64_t)v.of.lo < 0 ? 0 : v.of.lo;
}

// Copies run->fuel to the module's counter. Returns the engine's error, or NULL.
static void *write_fuel(lockstep_run *run) {
	lockstep_val v = {.kind = LOCKSTEP_I64, .of.lo = run->fuel};
	return wasmtime_global_set(run->context, &run->meter, &v);
}

static int failed(lockstep_run *run, void *err) {
	byte_vec msg;
	wasmtime_error_message(err, &msg);
	size_t n = msg.size < sizeof run->message - 1 ? msg.size : sizeof run->message - 1;
	memcpy(run->message, msg.data, n);
	run->message[n] = 0;
	wasm_byte_vec_delete(&msg);
	wasmtime_error_delete(err);
	return LOCKSTEP_FAILED;
}

void lockstep_frames(lockstep_trace *to, const void *trap, const void *err) {
	frame_vec frames;
	if (trap)
		wasm_trap_trace(trap, &frames);
	else
		wasmtime_error_wasm_trace(err, &frames);
	for (to->count = 0; to->count < frames.size && to->count < LOCKSTEP_FRAMES; to->count++)
		to->funcs[to->count] = wasm_frame_func_index(frames.data[to->count]);
	wasm_frame_vec_delete(&frames);
}

static int call_here(lockstep_run *run) {
	lockstep_raw args[2];
	void *trap = NULL, *err = write_fuel(run);
	strcpy(run->message, "a trap without a code");
	if (err)
		return failed(run, err);

	lockstep_run *outer = current;
	current = run;
	run->stopped = 0;
	for (int i = 0; i < run->nargs; i++)
		args[i].word = run->args[i];
	err = wasmtime_func_call_unchecked(run->context, &run->func, args, 2, &trap);
	current = outer;
	lockstep_look(run); // the call may have grown the memory

	int end = LOCKSTEP_RETURNED;
	if (trap || err)
		lockstep_frames(&run->trace, trap, err);
	if (run->stopped) { // what host_call returned comes out as an error without a code
		end = LOCKSTEP_STOPPED;
		if (err)
			wasmtime_error_delete(err);
		err = NULL;
	}
	if (trap) {
		if (end == LOCKSTEP_RETURNED)
			end = wasmtime_trap_code(trap, &run->trap) ? LOCKSTEP_TRAPPED : LOCKSTEP_FAILED;
		wasm_trap_delete(trap);
	}

	read_fuel(run);
	return err ? failed(run, err) : end;
}

typedef struct { lockstep_run *run; int end; } wasm_task;

static void run_wasm(void *arg) {
	wasm_task *t = arg;
	t->end = call_here(t->run);
}

int lockstep_call(lockstep_run *run) {
	if (!run->own_stack)
		return call_here(run);
	wasm_task t = {run, LOCKSTEP_NO_STACK};
	run->stack_errno = lockstep_on_own_stack(run->own_stack, run_wasm, &t);
	return t.end;
}

typedef struct { uintptr_t host, index; lockstep_raw *args; int stop; } go_task;

static void run_go(void *arg) {
	go_task *t = arg;
	t->stop = lockstepHostCall(t->host, t->index, t->args);
}

// A host function: env is its index in its table, doubled, and 1 for the table
// of modules with a 64-bit memory.
static void *host_call(void *env, void *caller, lockstep_raw *args, size_t len) {
	lockstep_run *run = current;
	read_fuel(run);
	uint64_t before = run->fuel;
	lockstep_look(run);

	go_task t = {run->host, (uintptr_t)env, args, 0};
	lockstep_on_thread_stack(run_go, &t);
	int stop = t.stop;

	void *err = run->fuel != before ? write_fuel(run) : NULL;
	if (err) { // cannot happen: the counter is a mutable i64
		wasmtime_error_delete(err);
		stop = 1;
	}
	(void)caller, (void)len;
	run->stopped = stop;
	return stop ? wasmtime_trap_new("stopped", 7) : NULL;
}

// Gives 0, or -1 if the engine refuses.
int lockstep_define(void *linker, const char *module, size_t module_len, const char *name, size_t name_len,
		const void *type, uintptr_t index) {
	void *err = wasmtime_linker_define_func_unchecked(linker, module, module_len, name, name_len, type, host_call,
			(void *)index, NULL);
	if (err)
		wasmtime_error_delete(err);
	return err ? -1 : 0;
}
