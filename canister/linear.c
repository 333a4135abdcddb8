// Each memory is one reservation, of which only the header and the first size bytes are accessible:
//
//	| padding | header | guard | size ... capacity | guard | padding |
//	                           ^ base, aligned for huge pages
//
// Compiled code omits bounds checks, and relies on a fault for every address from size to the end of the guard.

#define _GNU_SOURCE
#include "linear.h"

#include <errno.h>
#include <stdio.h>
#include <sys/mman.h>

extern void wasmtime_config_host_memory_creator_set(void *config, lockstep_creator *creator);
extern void *wasmtime_error_new(const char *message);

enum {
	ALIGN = 2 << 20,
	LEAD = 32 << 20, // from the header to base; the engine's own memories have a guard of this size there
	FLAGS = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE,
};

typedef struct {
	void *mapping;
	size_t length, size, capacity;
} header;

static uint8_t *base_of(header *h) { return (uint8_t *)h + LEAD; }

// refused returns errno as an error of the engine.
static void *refused(const char *call, size_t bytes, const char *limits) {
	char text[256];
	snprintf(text, sizeof text, "%s of %zu bytes for a linear memory: %m; see %s and vm.max_map_count", call, bytes,
			limits);
	return wasmtime_error_new(text);
}

static void *make_accessible(void *at, size_t bytes) {
	if (mprotect(at, bytes, PROT_READ | PROT_WRITE) != 0)
		return refused("mprotect", bytes, "'ulimit -d', vm.overcommit_memory");
	return NULL;
}

static uint8_t *get(void *env, size_t *size, size_t *capacity) {
	header *h = env;
	*size = h->size;
	*capacity = h->capacity;
	return base_of(h);
}

static void *grow(void *env, size_t size) {
	header *h = env;
	if (size < h->size || size > h->capacity)
		return wasmtime_error_new("a linear memory grows only within its reservation");
	void *err = make_accessible(base_of(h) + h->size, size - h->size);
	if (!err)
		h->size = size;
	return err;
}

static void release(void *env) {
	header *h = env;
	munmap(h->mapping, h->length);
}

static void *create(void *env, const void *type, size_t minimum, size_t maximum, size_t reserved, size_t guard,
		lockstep_linear *out) {
	(void)env, (void)type, (void)maximum;
	size_t length = ALIGN + LEAD + reserved + guard;
	void *mapping = mmap(NULL, length, PROT_NONE, FLAGS, -1, 0);
	if (mapping == MAP_FAILED)
		return refused("mmap", length, "'ulimit -v'");
	header *h = (header *)(((uintptr_t)mapping + ALIGN - 1) & ~(uintptr_t)(ALIGN - 1));
	void *err = make_accessible(h, sizeof *h);
	if (!err) {
		*h = (header){.mapping = mapping, .length = length, .capacity = reserved};
		err = grow(h, minimum);
	}
	if (err) {
		munmap(mapping, length);
		return err;
	}
	*out = (lockstep_linear){h, get, grow, release};
	return NULL;
}

void lockstep_linear_configure(void *config) {
	lockstep_creator creator = {.create = create};
	wasmtime_config_host_memory_creator_set(config, &creator);
}

int lockstep_linear_shrink(uintptr_t base, size_t size) {
	header *h = (header *)(base - LEAD);
	if (size >= h->size)
		return EINVAL;
	// A new mapping is zero when the memory grows again.
	if (mmap(base_of(h) + size, h->size - size, PROT_NONE, FLAGS | MAP_FIXED, -1, 0) == MAP_FAILED)
		return errno;
	h->size = size;
	return 0;
}
