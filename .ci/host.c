// Usage:
//
//	host offers               prints the facilities that this host offers to this user
//	host docker COMMAND...    runs a command without the system calls that Docker's default seccomp profile denies
//	host minimal COMMAND...   the same without ptrace, and without what Linux gained after 5.4
//
// The names are those of package internal/dev/facility. These probes share no code with the product's, so a broken
// probe there cannot switch its tests off unnoticed.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/perf_event.h>
#include <linux/seccomp.h>
#include <linux/userfaultfd.h>
#include <sched.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/personality.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

// Older headers lack these. System calls from 424 on have the same number on all architectures.
enum { NR_IO_URING_SETUP = 425, NR_PIDFD_OPEN = 434, NR_CLONE3 = 435, NR_PIDFD_GETFD = 438, NR_PROCESS_MADVISE = 440 };
enum { NR_LANDLOCK_CREATE_RULESET = 444, LANDLOCK_VERSION = 1, NEW_LISTENER = 1 << 3 };
enum { USER_MODE_ONLY = 1, WP_ASYNC = 1 << 15, POPULATE_READ = 22 };
struct scan_argument { uint64_t size, rest[11]; };
#define SCAN _IOWR('f', 16, struct scan_argument)

// Each probe runs in a child process, and reports whether the facility works.

static int has_pagemap(void) {
	uint64_t entry;
	return read(open("/proc/self/pagemap", O_RDONLY), &entry, sizeof entry) == sizeof entry;
}

static int has_pagemap_scan(void) {
	struct scan_argument nothing = {.size = sizeof nothing};
	return ioctl(open("/proc/self/pagemap", O_RDONLY), SCAN, &nothing) == 0;
}

static int has_userfaultfd(void) {
	struct uffdio_api api = {.api = UFFD_API, .features = WP_ASYNC};
	return has_pagemap_scan() && ioctl(syscall(SYS_userfaultfd, USER_MODE_ONLY), UFFDIO_API, &api) == 0;
}

static int has_populate(void) {
	return madvise(mmap(NULL, 1, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0), 1, POPULATE_READ) == 0;
}

// Perf events can raise SIGTRAP since Linux 5.13, one release before MADV_POPULATE_READ.
static int has_perf_events(void) {
	struct perf_event_attr faults = {.type = PERF_TYPE_SOFTWARE, .size = sizeof faults,
		.config = PERF_COUNT_SW_PAGE_FAULTS, .exclude_kernel = 1, .exclude_hv = 1};
	return has_populate() && syscall(SYS_perf_event_open, &faults, 0, -1, -1, 0) >= 0;
}

// The tracer exists for x86-64 only.
static int has_ptrace(void) {
#ifdef __x86_64__
	char from = 0, to;
	struct iovec local = {&to, 1}, remote = {&from, 1};
	struct sock_filter allow = BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW);
	return process_vm_readv(getpid(), &local, 1, &remote, 1, 0) == 1 && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
		syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, 0, &(struct sock_fprog){1, &allow}) == 0 &&
		ptrace(PTRACE_TRACEME, 0, NULL, NULL) == 0;
#else
	return 0;
#endif
}

static int has_pidfd_getfd(void) {
	return syscall(NR_PIDFD_GETFD, syscall(NR_PIDFD_OPEN, getpid(), 0), STDOUT_FILENO, 0) >= 0;
}

static int has_personality(void) { return personality(ADDR_NO_RANDOMIZE) >= 0; }

// Some systems create a user namespace, but grant no capability in it. The mount needs one. Under root, tests
// create their namespaces as the user nobody.
static int has_namespaces(void) {
	enum { NOBODY = 65534 };
	if (getuid() == 0 && setuid(NOBODY) != 0)
		return 0;
	return unshare(CLONE_NEWUSER | CLONE_NEWNET | CLONE_NEWNS | CLONE_NEWPID) == 0 &&
		mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0;
}

static int has_sandbox(void) {
	struct sock_filter allow = BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW);
	return syscall(NR_LANDLOCK_CREATE_RULESET, NULL, 0, LANDLOCK_VERSION) > 0 &&
		prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
		syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, NEW_LISTENER, &(struct sock_fprog){1, &allow}) >= 0;
}

static const struct { const char *name; int (*probe)(void); } facilities[] = {
	{"pagemap", has_pagemap}, {"PAGEMAP_SCAN", has_pagemap_scan}, {"userfaultfd", has_userfaultfd},
	{"MADV_POPULATE", has_populate}, {"perf_event_open", has_perf_events}, {"ptrace", has_ptrace},
	{"pidfd_getfd", has_pidfd_getfd}, {"personality", has_personality}, {"namespaces", has_namespaces},
	{"sandbox", has_sandbox},
};

static int print_offered(void) {
	for (size_t i = 0; i < sizeof facilities / sizeof *facilities; i++) {
		int status;
		pid_t child = fork();
		if (child == 0)
			_exit(!facilities[i].probe());
		if (child < 0 || waitpid(child, &status, 0) < 0) {
			perror(facilities[i].name);
			return 1;
		}
		if (status == 0)
			dprintf(STDOUT_FILENO, "%s ", facilities[i].name);
	}
	return 0;
}

static struct sock_filter program[256];
static unsigned short length;

static void emit(uint16_t code, uint32_t operand, uint8_t if_true, uint8_t if_false) {
	program[length++] = (struct sock_filter){code, if_true, if_false, operand};
}

static void load(uint32_t offset) { emit(BPF_LD | BPF_W | BPF_ABS, offset, 0, 0); }

// deny_calls fails the system calls whose number passes a test, such as BPF_JEQ, against number.
static void deny_calls(uint16_t test, uint32_t number, int error) {
	load(offsetof(struct seccomp_data, nr));
	emit(BPF_JMP | test | BPF_K, number, 0, 1);
	emit(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | error, 0, 0);
}

struct condition { int argument; uint16_t test; uint32_t value; };

// deny_if fails one system call if the low half of an argument meets a condition.
static void deny_if(uint32_t number, struct condition c, int error) {
	load(offsetof(struct seccomp_data, nr));
	emit(BPF_JMP | BPF_JEQ | BPF_K, number, 0, 3);
	load(offsetof(struct seccomp_data, args) + c.argument * sizeof(uint64_t));
	emit(BPF_JMP | c.test | BPF_K, c.value, 0, 1);
	emit(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | error, 0, 0);
}

static void deny_as_docker(void) {
	const uint32_t calls[] = {SYS_bpf, SYS_kcmp, SYS_mount, SYS_perf_event_open, SYS_setns, SYS_umount2, SYS_unshare,
		SYS_userfaultfd, NR_IO_URING_SETUP, NR_PIDFD_GETFD, NR_PROCESS_MADVISE};
	const uint32_t namespaces = CLONE_NEWCGROUP | CLONE_NEWIPC | CLONE_NEWNET | CLONE_NEWNS | CLONE_NEWPID |
		CLONE_NEWUSER | CLONE_NEWUTS;
	for (size_t i = 0; i < sizeof calls / sizeof *calls; i++)
		deny_calls(BPF_JEQ, calls[i], EPERM);
	deny_calls(BPF_JEQ, NR_CLONE3, ENOSYS);
	deny_if(SYS_clone, (struct condition){0, BPF_JSET, namespaces}, EPERM);
	deny_if(SYS_personality, (struct condition){0, BPF_JEQ, ADDR_NO_RANDOMIZE}, EPERM);
}

static void deny_tracing_and_new_calls(void) {
	deny_calls(BPF_JEQ, SYS_ptrace, EPERM);
	deny_calls(BPF_JEQ, SYS_process_vm_readv, EPERM);
	deny_calls(BPF_JEQ, SYS_process_vm_writev, EPERM);
	deny_calls(BPF_JGT, NR_CLONE3, ENOSYS);
	deny_if(SYS_ioctl, (struct condition){1, BPF_JEQ, SCAN}, ENOTTY);
	deny_if(SYS_madvise, (struct condition){2, BPF_JGE, POPULATE_READ}, EINVAL);
	deny_if(SYS_userfaultfd, (struct condition){0, BPF_JSET, USER_MODE_ONLY}, EINVAL);
}

int main(int argc, char **argv) {
	if (argc == 2 && strcmp(argv[1], "offers") == 0)
		return print_offered();
	int minimal = argc > 2 && strcmp(argv[1], "minimal") == 0;
	if (!minimal && (argc < 3 || strcmp(argv[1], "docker") != 0)) {
		fputs("usage: host offers | host docker COMMAND... | host minimal COMMAND...\n", stderr);
		return 2;
	}
	if (minimal)
		deny_tracing_and_new_calls();
	deny_as_docker();
	emit(BPF_RET | BPF_K, SECCOMP_RET_ALLOW, 0, 0);
	if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 ||
		prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &(struct sock_fprog){length, program}) != 0) {
		perror("host: install the seccomp filter");
		return 2;
	}
	execvp(argv[2], argv + 2);
	perror(argv[2]);
	return 127;
}
