// Go's runtime and the engine abort the process when they cannot start a
// thread, and neither names the limit. The linker sends their calls through
// this wrapper (stack_cgo.go), which does so first.

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>

extern int __real_pthread_create(pthread_t *, const pthread_attr_t *, void *(*)(void *), void *);

int __wrap_pthread_create(pthread_t *thread, const pthread_attr_t *attr, void *(*start)(void *), void *arg) {
	static atomic_flag reported = ATOMIC_FLAG_INIT; // the runtime tries several times
	int err = __real_pthread_create(thread, attr, start, arg);
	if (err == EAGAIN && !atomic_flag_test_and_set(&reported))
		fputs("error: cannot start a thread; host limit: threads and processes (ulimit -u, TasksMax under systemd, "
		      "pids.max), or room for a stack (ulimit -v and -d, sysctl vm.max_map_count)\n", stderr);
	return err;
}
