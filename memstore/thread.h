// What a thread that runs guests has of the kernel. See thread.c.
#ifndef LOCKSTEP_MEMSTORE_THREAD_H
#define LOCKSTEP_MEMSTORE_THREAD_H

#include <stdint.h>

enum {
	MS_RING_PAGES = 16, // of samples; a control page lies before them
	MS_NOT_TRIED = -2,
};

// The events of one thread. Only the thread itself uses them; they end with it.
typedef struct {
	int sampler;    // descriptor of the event that records page faults; -1 for none
	int refused;    // errno of opening the sampler
	int recording;  // the sampler is switched on
	uint8_t *ring;  // control page and samples, mapped
	uint64_t tail;  // read up to here
	int trap;       // descriptor of the event that interrupts the thread; -1 for none, or MS_NOT_TRIED
	int trapping;   // the trap is switched on
	uint32_t period; // faults from one trap to the next
} ms_thread;

// ms_thread_self gives the calling thread's events. The first call opens the sampler. NULL when there is no memory.
ms_thread *ms_thread_self(void);

#endif
