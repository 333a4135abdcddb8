// Runs a function on a stack of its own (ownstack.c).

#ifndef LOCKSTEP_OWNSTACK_H
#define LOCKSTEP_OWNSTACK_H

#include <stddef.h>

typedef void lockstep_task(void *arg);

// Maps a stack of size bytes, runs task on it, and unmaps it. Returns 0, or an errno if task did not run.
int lockstep_on_own_stack(size_t size, lockstep_task *task, void *arg);

// Runs task on the thread's stack, wherever the caller is.
void lockstep_on_thread_stack(lockstep_task *task, void *arg);

// Returns 0 if a stack of size bytes can be mapped now, and an errno otherwise.
int lockstep_probe_stack(size_t size);

#endif
