// Bringing in memory ahead of a guest that fills it. See prefault.c.
#ifndef LOCKSTEP_MEMSTORE_AHEAD_H
#define LOCKSTEP_MEMSTORE_AHEAD_H

#include <stddef.h>
#include <stdint.h>

#include "thread.h"

enum {
	MS_PREFAULT_UNITS = 2048, // of a memory of 4 GiB
	MS_DENSE_MOST = 128,
};

// One memory whose first writes are watched. The fields belong to the memory's goroutine between messages and to the
// handler, on the same thread, while one runs.
typedef struct {
	uintptr_t base;     // first byte
	uint32_t pages;     // 4 KiB pages
	uint32_t unit;      // pages brought in at a time: a huge page
	uint32_t period;    // faults from one trap to the next
	uint32_t steps;     // traps in a row that make a run
	uint32_t left;      // units that may still be brought in
	int pagemap;        // descriptor of /proc/self/pagemap
	uint8_t *scratch;   // a unit of empty memory; mapped when first needed
	void *range;        // the mapping that it is in
	size_t range_len;
	uint64_t brought[MS_PREFAULT_UNITS / 64]; // bit set of units

	// For an armed (write-protected) memory.
	int uffd;           // the userfaultfd descriptor; -1 while the memory is cold
	uint32_t dense;     // written pages after which a unit is opened; at most MS_DENSE_MOST
	uint32_t opens;     // number of units in opened
	uint64_t opened[MS_PREFAULT_UNITS / 64]; // units whose writes the running message no longer marks

	uint32_t last;      // cold: page of the last trap, or the last one brought in; armed: the last unit opened
	int32_t direction;  // 1 or -1; 0 before the first trap
	uint32_t run;       // cold: traps in a row; armed: units opened since the last dense one
	int near;           // the next fault traps
	uint32_t simulated; // simulated faults since the last one that trapped

	uint64_t signals, syscalls, copied;
	int failed;         // errno of the first call that failed and left wrong bytes
	uintptr_t fail_addr, fail_len;
} ms_prefault;

// ms_prefault_thread returns the calling thread's events, or NULL if it cannot have a trap. The first call installs the
// signal handler and opens the trap, switched off.
ms_thread *ms_prefault_thread(void);

// ms_prefault_begin directs the calling thread's traps to a memory, until ms_prefault_end. It returns 0 if the thread
// cannot have a trap.
int ms_prefault_begin(ms_prefault *a);
void ms_prefault_end(ms_prefault *a);

// ms_prefault_restart forgets the run of the previous message.
void ms_prefault_restart(ms_prefault *a);

// ms_prefault_simulate counts a fault at addr, and handles it if it would have trapped. It needs no perf event. The
// memory must not be watched.
void ms_prefault_simulate(ms_prefault *a, uintptr_t addr);

// ms_prefault_free frees a, which is not watched any more.
void ms_prefault_free(ms_prefault *a);

#endif
