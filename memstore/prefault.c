// Saves page faults for a guest that writes many neighbouring pages in one message.
//
// A software perf event of the guest's thread traps it after every so many page faults (perf_event_open(2), sigtrap;
// Linux 5.13). In a cold memory, a few consecutive traps at nearby pages are a run, up or down. From then on the memory
// ahead of the run is replaced, one unit (2 MiB) at a time, by a huge page with the same bytes: one copy instead of 512
// faults. The next fault shows whether the run goes on, so that at most one huge page a run is copied in vain.
//
// In an armed memory, the handler counts the written pages in the unit of the trap. If they are many, or a run enters
// the unit, the unit is opened: it loses its write protection, and the tracker compares all of it after the message. A
// unit in which many pages would still need copy-on-write is also replaced by a huge page.
//
// The handler runs on the guest's own thread, between two of its instructions, so that nobody writes to what it copies.
// Like handler.c it takes no lock, allocates nothing and leaves errno alone.

#define _GNU_SOURCE
#include "prefault.h"

#include <errno.h>
#include <linux/perf_event.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

enum {
	SHIFT = 12,
	TRAP_BY_PERF = 6,      // TRAP_PERF
	POPULATE_READ = 22,    // MADV_POPULATE_READ, Linux 5.14
	DONT_UNMAP = 4,        // MREMAP_DONTUNMAP, Linux 5.7
	HUGE = 2 << 20,
	ENTERS_MOST = 7,       // units in a row that a run may open with one write each; it bounds the copies per write
};

// Categories of PAGEMAP_SCAN, Linux 6.7.
enum {
	PAGE_WRITTEN = 1 << 1,
	PAGE_NOT_FILE = 1 << 2, // PAGE_IS_FILE, inverted
	PAGE_PRESENT = 1 << 3,
	PAGE_SWAPPED = 1 << 4,
	PAGE_NOT_ZERO = 1 << 5, // PAGE_IS_PFNZERO, inverted
	PAGE_PRIVATE = PAGE_PRESENT | PAGE_NOT_FILE | PAGE_NOT_ZERO,
};

// Requests of ioctl(2), which older headers lack.
#define SCAN 0xc0606610ul         // PAGEMAP_SCAN
#define UNREGISTER 0x8010aa01ul   // UFFDIO_UNREGISTER
#define WRITEPROTECT 0xc018aa06ul // UFFDIO_WRITEPROTECT

static struct sigaction before;
static int installed;
static pthread_mutex_t install_lock = PTHREAD_MUTEX_INITIALIZER;

static __thread ms_prefault *watched;
static __thread ms_thread *thread; // set once the thread has a trap

static int has(const uint64_t *units, uint32_t unit) { return units[unit >> 6] >> (unit & 63) & 1; }
static void add(uint64_t *units, uint32_t unit) { units[unit >> 6] |= 1ull << (unit & 63); }

// count returns how many of the n pages from first are in all categories of mask. It counts at most MS_DENSE_MOST
// separate ranges, and returns 0 on error. A swapped page counts as present, since the kernel may only be moving it.
static uint32_t count(ms_prefault *a, uint32_t first, uint32_t n, uint64_t mask) {
	uint64_t any_of = mask & PAGE_PRESENT ? PAGE_PRESENT | PAGE_SWAPPED : 0;
	mask &= ~any_of;
	struct { uint64_t start, end, categories; } runs[MS_DENSE_MOST];
	struct {
		uint64_t size, flags, start, end, walk_end, vec, vec_len, max_pages, inverted, mask, any_of, returned;
	} arg = {
		.size = sizeof arg, .vec = (uintptr_t)runs, .vec_len = MS_DENSE_MOST,
		.inverted = mask & (PAGE_NOT_FILE | PAGE_NOT_ZERO), .mask = mask, .any_of = any_of, .returned = mask,
		.start = a->base + ((uint64_t)first << SHIFT), .end = a->base + ((uint64_t)(first + n) << SHIFT),
	};
	a->syscalls++;
	uint64_t bytes = 0;
	for (int i = ioctl(a->pagemap, SCAN, &arg); i-- > 0;)
		bytes += runs[i].end - runs[i].start;
	return bytes >> SHIFT;
}

// scratch is an address range of one unit, at a border of huge pages.
static void *scratch(ms_prefault *a) {
	if (a->scratch)
		return a->scratch;
	size_t length = ((size_t)a->unit << SHIFT) + HUGE;
	a->syscalls += 2;
	void *range = mmap(NULL, length, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	if (range == MAP_FAILED) {
		a->left = 0;
		return NULL;
	}
	madvise(range, length, MADV_HUGEPAGE);
	a->range = range;
	a->range_len = length;
	a->scratch = (uint8_t *)(((uintptr_t)range + HUGE - 1) & ~(uintptr_t)(HUGE - 1));
	return a->scratch;
}

// replace puts huge pages with the same bytes under a unit.
static int replace(ms_prefault *a, uint32_t unit) {
	size_t length = (size_t)a->unit << SHIFT;
	void *at = (void *)(a->base + unit * length);
	void *fresh = scratch(a);
	if (!fresh)
		return 0; // nothing is lost
	// Simulated faults belong to an exact run, which must not ask for resident pages (residency.go).
	if (!watched || count(a, unit * a->unit, a->unit, PAGE_PRESENT) < a->unit) {
		a->syscalls++;
		madvise(at, length, POPULATE_READ); // fewer faults in the copy
	}
	a->syscalls++;
	memcpy(fresh, at, length);
	// The range that the pages come from stays mapped, empty: nobody else's mapping can get there.
	if (mremap(fresh, length, length, MREMAP_MAYMOVE | MREMAP_FIXED | DONT_UNMAP, at) == at) {
		add(a->brought, unit);
		a->left--;
		a->copied += a->unit;
		return 1;
	}
	int why = errno;
	a->left = 0;
	a->syscalls++;
	if (mprotect(at, length, PROT_READ | PROT_WRITE) == 0)
		return 0; // the kernel refused before it unmapped anything: the range is whole, as mprotect would not find it otherwise
	a->syscalls++;
	if (mmap(at, length, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_FIXED, -1, 0) == at) {
		memcpy(at, fresh, length);
		return 0;
	}
	a->failed = why;
	a->fail_addr = (uintptr_t)at;
	a->fail_len = length;
	return 0;
}

// trap_after sets how many faults from now on the thread is trapped.
static void trap_after(ms_prefault *a, uint64_t faults) {
	if (!thread) // the faults are simulated
		return;
	a->syscalls++;
	ioctl(thread->trap, PERF_EVENT_IOC_PERIOD, &faults);
	thread->period = faults;
}

// turn switches the thread's trap on or off.
static void turn(int on) {
	if (thread && ioctl(thread->trap, on ? PERF_EVENT_IOC_ENABLE : PERF_EVENT_IOC_DISABLE, 0) == 0)
		thread->trapping = on;
}

// bring replaces a unit by a huge page, if it may. It reports whether it did.
static int bring(ms_prefault *a, uint32_t unit) {
	if (!a->left || has(a->brought, unit))
		return 0;
	a->syscalls += 2;
	turn(0); // the copy's own faults must not trap
	int done = replace(a, unit);
	turn(1);
	return done;
}

// open_unit removes the write protection of a unit. Errors need no handling: the tracker compares every page of a unit
// in opened, whether it is protected or not.
static void open_unit(ms_prefault *a, uint32_t unit) {
	add(a->opened, unit);
	a->opens++;
	uint64_t length = (uint64_t)a->unit << SHIFT, range[3] = {a->base + unit * length, length, 0};
	// The protection goes first: under it, a page that was never touched looks swapped, and so private.
	a->syscalls++;
	ioctl(a->uffd, WRITEPROTECT, range);

	// The copy costs as much as copy-on-write of a quarter of the pages.
	if (!a->left || has(a->brought, unit) || count(a, unit * a->unit, a->unit, PAGE_PRIVATE) >= a->unit * 3 / 4)
		return;
	// The kernel maps a registered range one page at a time, which would slow down the copy.
	a->syscalls++;
	ioctl(a->uffd, UNREGISTER, range);
	bring(a, unit);
}

// fault_cold handles a trap at a page of a cold memory. It reports whether it replaced the page's unit.
static int fault_cold(ms_prefault *a, uint32_t page) {
	int64_t moved = (int64_t)page - a->last;
	int32_t direction = moved < 0 ? -1 : 1;
	if (moved * direction > 2 * (int64_t)a->period || (a->direction && direction != a->direction))
		a->run = 0;
	a->last = page;
	a->direction = direction;
	uint32_t unit = page / a->unit;
	if (++a->run <= a->steps || !count(a, page, 1, PAGE_PRIVATE) || !bring(a, unit))
		return 0;
	a->last = direction > 0 ? (unit + 1) * a->unit - 1 : unit * a->unit;
	return 1;
}

// fault_armed handles a trap at a page of an armed memory. It reports whether it opened the page's unit.
static int fault_armed(ms_prefault *a, uint32_t page) {
	uint32_t unit = page / a->unit;
	if (has(a->opened, unit))
		return 0;
	int enters = a->near && ((page - 1) / a->unit == a->last || (page + 1) / a->unit == a->last);
	if (enters && a->run < ENTERS_MOST && count(a, page, 1, PAGE_WRITTEN))
		a->run++;
	else if (count(a, unit * a->unit, a->unit, PAGE_WRITTEN) >= a->dense)
		a->run = 0;
	else
		return 0;
	open_unit(a, a->last = unit);
	return 1;
}

static void fault(ms_prefault *a, uintptr_t addr) {
	uintptr_t page = (addr - a->base) >> SHIFT, unit = page / a->unit;
	int saved = 0;
	if (unit < a->pages / a->unit && unit < MS_PREFAULT_UNITS) {
		a->signals++;
		saved = a->uffd < 0 ? fault_cold(a, page) : fault_armed(a, page);
	}
	if (saved == a->near)
		return;
	if (!saved)
		a->run = 0;
	a->near = saved; // the next fault shows whether the run goes on
	trap_after(a, saved ? 1 : a->period);
}

static void on_trap(int sig, siginfo_t *info, void *context) {
	if (info->si_code == TRAP_BY_PERF) {
		int saved = errno;
		if (watched)
			fault(watched, (uintptr_t)info->si_addr);
		else if (thread)
			turn(0);
		errno = saved;
		return;
	}
	if (before.sa_flags & SA_SIGINFO)
		before.sa_sigaction(sig, info, context);
	else if (before.sa_handler == SIG_DFL)
		sigaction(sig, &before, NULL);
	else if (before.sa_handler != SIG_IGN)
		before.sa_handler(sig);
}

static int install(void) {
	int err = 0;
	pthread_mutex_lock(&install_lock);
	if (!installed) {
		struct sigaction ours;
		memset(&ours, 0, sizeof ours);
		ours.sa_sigaction = on_trap;
		ours.sa_flags = SA_SIGINFO | SA_ONSTACK | SA_RESTART;
		sigfillset(&ours.sa_mask);
		if (sigaction(SIGTRAP, NULL, &before) != 0 || sigaction(SIGTRAP, &ours, NULL) != 0)
			err = errno;
		else
			installed = 1;
	}
	pthread_mutex_unlock(&install_lock);
	return err;
}

static int open_trap(void) {
	struct perf_event_attr attr;
	memset(&attr, 0, sizeof attr);
	attr.size = sizeof attr;
	attr.type = PERF_TYPE_SOFTWARE;
	attr.config = PERF_COUNT_SW_PAGE_FAULTS_MIN;
	attr.sample_type = PERF_SAMPLE_ADDR;
	attr.sample_period = 1;
	attr.disabled = attr.exclude_kernel = attr.exclude_hv = 1;
	attr.sigtrap = attr.remove_on_exec = 1;
	return syscall(SYS_perf_event_open, &attr, 0, -1, -1, PERF_FLAG_FD_CLOEXEC);
}

ms_thread *ms_prefault_thread(void) {
	ms_thread *t = ms_thread_self();
	if (t && t->trap == MS_NOT_TRIED) {
		t->trap = install() == 0 ? open_trap() : -1;
		t->period = 1;
	}
	return thread = t && t->trap >= 0 ? t : NULL;
}

void ms_prefault_restart(ms_prefault *a) {
	a->run = 0;
	a->direction = 0;
	a->last = ~(uint32_t)0;
	a->near = 0;
}

void ms_prefault_simulate(ms_prefault *a, uintptr_t addr) {
	uintptr_t unit = ((addr - a->base) >> SHIFT) / a->unit;
	if (unit < MS_PREFAULT_UNITS && has(a->uffd < 0 ? a->brought : a->opened, unit))
		return; // the handler would have saved this fault
	if (!a->near && ++a->simulated < a->period)
		return;
	a->simulated = 0;
	fault(a, addr);
}

int ms_prefault_begin(ms_prefault *a) {
	if (!ms_prefault_thread())
		return 0;
	ms_prefault_restart(a);
	if (thread->period != a->period)
		trap_after(a, a->period);
	atomic_signal_fence(memory_order_seq_cst);
	watched = a;
	atomic_signal_fence(memory_order_seq_cst);
	if (!thread->trapping) {
		a->syscalls++;
		turn(1);
	}
	return 1;
}

// The trap stays on, so that a series of messages needs no system calls. A trap outside a message switches it off.
void ms_prefault_end(ms_prefault *a) {
	if (watched == a) // otherwise the thread that began has ended, and its trap with it
		watched = NULL;
}

void ms_prefault_free(ms_prefault *a) {
	if (a->range)
		munmap(a->range, a->range_len);
	free(a);
}
