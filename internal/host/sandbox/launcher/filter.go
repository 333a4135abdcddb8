//go:build linux && (amd64 || arm64)

package launcher

import (
	"slices"

	"golang.org/x/sys/unix"
)

// harmlessCalls affect only the process and the descriptors that it has, whatever their arguments.
var harmlessCalls = []uint32{
	// Threads and time.
	unix.SYS_FUTEX, unix.SYS_SCHED_YIELD, unix.SYS_SCHED_GETAFFINITY, unix.SYS_SET_ROBUST_LIST, unix.SYS_RSEQ,
	unix.SYS_SET_TID_ADDRESS, unix.SYS_MEMBARRIER, unix.SYS_EXIT, unix.SYS_EXIT_GROUP, unix.SYS_RESTART_SYSCALL,
	unix.SYS_NANOSLEEP, unix.SYS_CLOCK_NANOSLEEP, unix.SYS_CLOCK_GETTIME, unix.SYS_CLOCK_GETRES, unix.SYS_GETTIMEOFDAY,
	unix.SYS_SETITIMER, unix.SYS_TIMER_CREATE, unix.SYS_TIMER_SETTIME, unix.SYS_TIMER_DELETE,
	unix.SYS_RT_SIGACTION, unix.SYS_RT_SIGPROCMASK, unix.SYS_RT_SIGRETURN, unix.SYS_SIGALTSTACK,
	// Memory.
	unix.SYS_MMAP, unix.SYS_MUNMAP, unix.SYS_MREMAP, unix.SYS_MPROTECT, unix.SYS_MADVISE, unix.SYS_MINCORE,
	unix.SYS_MSYNC, unix.SYS_BRK,
	// Descriptors. No socket can be made, so sendmsg reaches only a peer in Command.Files.
	unix.SYS_READ, unix.SYS_READV, unix.SYS_PREAD64, unix.SYS_WRITE, unix.SYS_WRITEV, unix.SYS_PWRITE64, unix.SYS_LSEEK,
	unix.SYS_FTRUNCATE, unix.SYS_FALLOCATE, unix.SYS_FSYNC, unix.SYS_FDATASYNC, unix.SYS_FADVISE64, unix.SYS_SENDFILE,
	unix.SYS_COPY_FILE_RANGE, unix.SYS_CLOSE, unix.SYS_DUP, unix.SYS_DUP3, unix.SYS_PIPE2, unix.SYS_EVENTFD2,
	unix.SYS_EPOLL_CREATE1, unix.SYS_EPOLL_CTL, unix.SYS_EPOLL_PWAIT, unix.SYS_EPOLL_PWAIT2, unix.SYS_PPOLL,
	unix.SYS_PSELECT6, unix.SYS_SENDMSG,
	// Questions.
	unix.SYS_FSTAT, unix.SYS_NEWFSTATAT, unix.SYS_STATX, unix.SYS_STATFS, unix.SYS_FSTATFS, unix.SYS_GETDENTS64,
	unix.SYS_READLINKAT, unix.SYS_FACCESSAT, unix.SYS_FACCESSAT2, unix.SYS_GETCWD, unix.SYS_GETRANDOM, unix.SYS_UNAME,
	unix.SYS_SYSINFO, unix.SYS_GETRUSAGE, unix.SYS_GETRLIMIT, unix.SYS_GETPID, unix.SYS_GETPPID, unix.SYS_GETTID,
	unix.SYS_GETUID, unix.SYS_GETEUID, unix.SYS_GETGID, unix.SYS_GETEGID, unix.SYS_GETGROUPS, unix.SYS_GETCPU,
	// The process itself. A program that replaces it stays in the sandbox.
	unix.SYS_CHDIR, unix.SYS_FCHDIR, unix.SYS_UMASK, unix.SYS_EXECVE,
}

// Other commands of ioctl and fcntl can change a file that is open for reading, lock it, or send signals.
var (
	harmlessIoctls = []uint32{unix.TCGETS, unix.TCGETS2, unix.TIOCGWINSZ}
	harmlessFcntls = []uint32{unix.F_GETFD, unix.F_SETFD, unix.F_GETFL, unix.F_SETFL, unix.F_DUPFD,
		unix.F_DUPFD_CLOEXEC}
)

// syncCalls only wait for the disk.
var syncCalls = []uint32{unix.SYS_FSYNC, unix.SYS_FDATASYNC, unix.SYS_SYNC_FILE_RANGE, unix.SYS_MSYNC, unix.SYS_SYNCFS,
	unix.SYS_SYNC}

// WriteCalls has the otherwise unsupervised calls that change an open file, each with the index of its descriptor.
var WriteCalls = map[uint32]int{unix.SYS_WRITE: 0, unix.SYS_WRITEV: 0, unix.SYS_PWRITE64: 0, unix.SYS_PWRITEV: 0,
	unix.SYS_PWRITEV2: 0, unix.SYS_FTRUNCATE: 0, unix.SYS_SENDFILE: 0, unix.SYS_COPY_FILE_RANGE: 2, unix.SYS_SPLICE: 2}

// writeFlags are the flags with which openat may change a file. O_TRUNC does so even with O_RDONLY.
const writeFlags = unix.O_WRONLY | unix.O_RDWR | unix.O_CREAT | unix.O_TRUNC

// The results of the filter.
const (
	allow     = unix.SECCOMP_RET_ALLOW
	supervise = unix.SECCOMP_RET_USER_NOTIF
	succeed   = unix.SECCOMP_RET_ERRNO // with the errno 0, the call returns 0 and does nothing
)

// The offsets in struct seccomp_data. The low half of an argument comes first.
const (
	callOffset = 0
	archOffset = 4
	argsOffset = 16
)

// newFilter returns the filter for the process pid. Calls that it does not allow go to the supervisor.
func newFilter(p Profile, pid uint32) []unix.SockFilter {
	// The calls of another architecture have other numbers. Those of x32 have a high bit set, and match no rule.
	filter := []unix.SockFilter{load(archOffset), jump(unix.BPF_JEQ, AuditArch, 1, 0), ret(supervise), load(callOffset)}
	rule := func(call uint32, body ...unix.SockFilter) { filter = append(filter, when(call, body...)...) }

	// The first rule for a call decides.
	if p.Watch {
		firstOwn := uint32(p.controlSocket()) // execve frees it
		for call, index := range WriteCalls {
			rule(call, loadArg(index), jump(unix.BPF_JGE, firstOwn, 0, 1), ret(supervise), ret(allow))
		}
		rule(unix.SYS_MSYNC, ret(supervise))
		rule(unix.SYS_MMAP, loadArg(3), jump(unix.BPF_JSET, unix.MAP_SHARED, 0, 3),
			loadArg(2), jump(unix.BPF_JSET, unix.PROT_WRITE, 0, 1), ret(supervise), ret(allow))
	}
	if p.SkipSync {
		for _, call := range syncCalls {
			rule(call, ret(succeed))
		}
	}
	if p.Server {
		filter = append(filter, serverRules(pid)...)
	}
	for _, call := range slices.Concat(harmlessCalls, harmlessArchCalls) {
		rule(call, ret(allow))
	}

	rule(unix.SYS_OPENAT, allowReading(2)...)
	rule(unix.SYS_CLONE, loadArg(0), jump(unix.BPF_JSET, unix.CLONE_THREAD, 0, 1), ret(allow), ret(supervise))
	// A filter cannot read the flags of clone3. After this error, the C library falls back to clone.
	rule(unix.SYS_CLONE3, retErrno(unix.ENOSYS))

	rule(unix.SYS_KILL, allowIfArg(0, pid)...)
	rule(unix.SYS_TGKILL, allowIfArg(0, pid)...)
	rule(unix.SYS_PRLIMIT64, allowIfArg(0, 0, pid)...)
	rule(unix.SYS_PRCTL, allowIfArg(0, unix.PR_SET_VMA, unix.PR_SET_NAME, unix.PR_GET_NAME, unix.PR_CAPBSET_READ)...)
	rule(unix.SYS_IOCTL, allowIfArg(1, harmlessIoctls...)...)
	rule(unix.SYS_FCNTL, allowIfArg(1, harmlessFcntls...)...)

	return append(filter, ret(supervise))
}

// when returns instructions that run body if the loaded word is value. All paths through body must return.
func when(value uint32, body ...unix.SockFilter) []unix.SockFilter {
	return append([]unix.SockFilter{jump(unix.BPF_JEQ, value, 0, uint8(len(body)))}, body...)
}

// allowReading returns instructions that allow a call if the flags of open in an argument cannot change a file.
func allowReading(index int) []unix.SockFilter {
	return []unix.SockFilter{loadArg(index), jump(unix.BPF_JSET, writeFlags, 0, 1), ret(supervise), ret(allow)}
}

// allowIfArg returns instructions that allow a call if one of its arguments has one of the values.
func allowIfArg(index int, values ...uint32) []unix.SockFilter {
	body := []unix.SockFilter{loadArg(index)}
	for _, value := range values {
		body = append(body, when(value, ret(allow))...)
	}
	return append(body, ret(supervise))
}

func load(offset uint32) unix.SockFilter {
	return unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: offset}
}

func loadArg(index int) unix.SockFilter { return load(argsOffset + 8*uint32(index)) }

// jump compares the loaded word with operand, and skips a number of instructions.
func jump(test uint16, operand uint32, ifTrue, ifFalse uint8) unix.SockFilter {
	return unix.SockFilter{Code: unix.BPF_JMP | test | unix.BPF_K, K: operand, Jt: ifTrue, Jf: ifFalse}
}

func retErrno(errno unix.Errno) unix.SockFilter { return ret(unix.SECCOMP_RET_ERRNO | uint32(errno)) }

func ret(action uint32) unix.SockFilter {
	return unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: action}
}
