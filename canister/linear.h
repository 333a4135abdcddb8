// Linear memories that this package maps for the engine, so that a rollback can shrink them.

#ifndef LOCKSTEP_LINEAR_H
#define LOCKSTEP_LINEAR_H

#include <stddef.h>
#include <stdint.h>

// These repeat wasmtime_linear_memory_t and wasmtime_memory_creator_t of wasmtime/config.h.
typedef struct {
	void *env;
	uint8_t *(*get)(void *env, size_t *size, size_t *capacity);
	void *(*grow)(void *env, size_t size);
	void (*free)(void *env);
} lockstep_linear;

typedef struct {
	void *env;
	void *(*create)(void *env, const void *type, size_t minimum, size_t maximum, size_t reserved, size_t guard,
			lockstep_linear *out);
	void (*free)(void *env);
} lockstep_creator;

// lockstep_linear_configure makes an engine take its linear memories from linear.c.
void lockstep_linear_configure(void *config);

// lockstep_linear_shrink discards the bytes from size on of the memory at base. It returns 0 or an errno.
int lockstep_linear_shrink(uintptr_t base, size_t size);

#endif
