// A module with large frames runs on a stack that is mapped for each call, so its memory is returned afterwards. The
// call stays on its thread. Go's runtime checks callbacks against the bounds of the thread's stack, so host functions
// switch back to that stack:
//
//	thread's stack   Go ─▶ lockstep_on_own_stack ·········· task ─▶ Go's host function
//	                                 ▼                        ▲
//	own stack                      task ─▶ Wasm ─▶ lockstep_on_thread_stack

#define _GNU_SOURCE
#include "ownstack.h"

#include <errno.h>
#include <sys/mman.h>
#include <ucontext.h>

enum { GUARD = 64 << 10 }; // a whole number of pages on every supported kernel

typedef struct {
	ucontext_t thread, own;
	lockstep_task *task; // to run after the next switch; NULL when the own stack's task has returned
	void *arg;
} stacks;

// Not NULL while this thread is on an own stack.
static __thread stacks *active;

// Returns the lowest address of a mapping of GUARD + size bytes, or NULL with errno set.
static char *map_stack(size_t size) {
	char *low = mmap(NULL, GUARD + size, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_STACK, -1, 0);
	if (low == MAP_FAILED)
		return NULL;
	if (mprotect(low + GUARD, size, PROT_READ | PROT_WRITE) != 0) {
		int err = errno;
		munmap(low, GUARD + size);
		errno = err;
		return NULL;
	}
	return low;
}

int lockstep_probe_stack(size_t size) {
	char *low = map_stack(size);
	if (!low)
		return errno;
	munmap(low, GUARD + size);
	return 0;
}

static void enter(void) {
	stacks *s = active;
	s->task(s->arg);
	s->task = NULL;
}

// Switches to the own stack, and serves its requests until its task has returned. swapcontext fails only for an
// invalid signal mask.
static void serve(stacks *s) {
	for (;;) {
		active = s;
		swapcontext(&s->thread, &s->own);
		active = NULL;
		if (!s->task)
			return;
		s->task(s->arg);
	}
}

static void run_on(stack_t stack, lockstep_task *task, void *arg) {
	stacks s = {.task = task, .arg = arg};
	getcontext(&s.own);
	s.own.uc_stack = stack;
	s.own.uc_link = &s.thread;
	makecontext(&s.own, enter, 0);
	serve(&s);
}

int lockstep_on_own_stack(size_t size, lockstep_task *task, void *arg) {
	char *low = map_stack(size);
	if (!low)
		return errno;
	run_on((stack_t){.ss_sp = low + GUARD, .ss_size = size}, task, arg);
	munmap(low, GUARD + size);
	return 0;
}

void lockstep_on_thread_stack(lockstep_task *task, void *arg) {
	stacks *s = active;
	if (!s) {
		task(arg);
		return;
	}
	s->task = task;
	s->arg = arg;
	swapcontext(&s->own, &s->thread);
}
