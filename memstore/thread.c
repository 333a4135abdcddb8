// Keeps the perf events of each thread that runs guests, and closes them when the thread ends.
//
// The events lie behind a variable of the thread. The kernel gives the number of an ended thread to a new one: a table by
// thread numbers would hand the new thread events that never fire.

#define _GNU_SOURCE
#include "thread.h"

#include <errno.h>
#include <linux/perf_event.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { PAGE = 4096, RING = (1 + MS_RING_PAGES) * PAGE };

static __thread ms_thread *self;
static pthread_key_t key; // its only use is to call end
static int key_error;
static pthread_once_t once = PTHREAD_ONCE_INIT;

static void end(void *events) {
	ms_thread *t = events;
	if (t->trap >= 0) // first, so that no trap finds t freed
		close(t->trap);
	if (t->ring)
		munmap(t->ring, RING);
	if (t->sampler >= 0)
		close(t->sampler);
	free(t);
	self = NULL;
}

static void make_key(void) { key_error = pthread_key_create(&key, end); }

// open_sampler makes an event with period 1, switched off, whose samples the kernel writes into a mapped ring. It sees
// faults from user mode: an unprivileged process may ask for these at the default kernel.perf_event_paranoid of 2.
static void open_sampler(ms_thread *t) {
	struct perf_event_attr attr;
	memset(&attr, 0, sizeof attr);
	attr.size = sizeof attr;
	attr.type = PERF_TYPE_SOFTWARE;
	// Of the fault events this one counts exactly what getrusage counts: completed faults, each once.
	attr.config = PERF_COUNT_SW_PAGE_FAULTS_MIN;
	attr.sample_type = PERF_SAMPLE_ADDR;
	attr.sample_period = 1;
	attr.wakeup_events = 1 << 30;
	attr.disabled = attr.exclude_kernel = attr.exclude_hv = 1;
	t->sampler = syscall(SYS_perf_event_open, &attr, 0, -1, -1, PERF_FLAG_FD_CLOEXEC);
	if (t->sampler < 0) {
		t->refused = errno;
		return;
	}
	void *ring = mmap(NULL, RING, PROT_READ | PROT_WRITE, MAP_SHARED, t->sampler, 0);
	if (ring != MAP_FAILED) {
		t->ring = ring;
		return;
	}
	t->refused = errno;
	close(t->sampler);
	t->sampler = -1;
}

ms_thread *ms_thread_self(void) {
	if (self)
		return self;
	pthread_once(&once, make_key);
	ms_thread *t = key_error ? NULL : calloc(1, sizeof *t);
	if (!t)
		return NULL;
	if (pthread_setspecific(key, t) != 0) {
		free(t);
		return NULL;
	}
	t->trap = MS_NOT_TRIED;
	open_sampler(t);
	return self = t;
}
