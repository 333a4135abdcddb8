//go:build linux && (amd64 || arm64)

package launcher

import (
	"slices"

	"golang.org/x/sys/unix"
)

// serverCalls are the harmless calls that Command.Server adds.
var serverCalls = []uint32{
	// Sockets. None of these chooses an address.
	unix.SYS_SOCKETPAIR, unix.SYS_ACCEPT, unix.SYS_ACCEPT4, unix.SYS_GETSOCKNAME, unix.SYS_GETPEERNAME,
	unix.SYS_GETSOCKOPT, unix.SYS_RECVFROM, unix.SYS_RECVMSG, unix.SYS_RECVMMSG, unix.SYS_SHUTDOWN,
	// Descriptors.
	unix.SYS_PREADV, unix.SYS_PREADV2, unix.SYS_PWRITEV, unix.SYS_PWRITEV2, unix.SYS_SPLICE, unix.SYS_TEE,
	unix.SYS_READAHEAD, unix.SYS_SYNC_FILE_RANGE, unix.SYS_SYNCFS, unix.SYS_SYNC, unix.SYS_CLOSE_RANGE,
	unix.SYS_INOTIFY_INIT1, unix.SYS_INOTIFY_ADD_WATCH, unix.SYS_INOTIFY_RM_WATCH,
	// Memory, time and signals.
	unix.SYS_MLOCK, unix.SYS_MLOCK2, unix.SYS_MUNLOCK, unix.SYS_MLOCKALL, unix.SYS_MUNLOCKALL, unix.SYS_SETRLIMIT,
	unix.SYS_TIMERFD_CREATE, unix.SYS_TIMERFD_SETTIME, unix.SYS_TIMERFD_GETTIME, unix.SYS_TIMER_GETTIME,
	unix.SYS_GETITIMER, unix.SYS_RT_SIGPENDING, unix.SYS_RT_SIGSUSPEND, unix.SYS_RT_SIGTIMEDWAIT,
	// Questions. The program has no children to wait for.
	unix.SYS_GETXATTR, unix.SYS_LGETXATTR, unix.SYS_FGETXATTR, unix.SYS_LISTXATTR, unix.SYS_LLISTXATTR,
	unix.SYS_FLISTXATTR, unix.SYS_GETRESUID, unix.SYS_GETRESGID, unix.SYS_GETPGID, unix.SYS_GETSID, unix.SYS_CAPGET,
	unix.SYS_GETPRIORITY, unix.SYS_SCHED_GETPARAM, unix.SYS_SCHED_GETSCHEDULER, unix.SYS_SCHED_GET_PRIORITY_MIN,
	unix.SYS_SCHED_GET_PRIORITY_MAX, unix.SYS_GET_MEMPOLICY, unix.SYS_TIMES, unix.SYS_WAIT4, unix.SYS_WAITID,
}

// optionalCalls are missing from older kernels, so their callers fall back to calls that the sandbox understands.
// They fail with ENOSYS, which is no denial.
var optionalCalls = []uint32{unix.SYS_PIDFD_OPEN, unix.SYS_OPENAT2, unix.SYS_IO_URING_SETUP}

// serverFcntls are the commands that Command.Server adds. SQLite takes several locks for each transaction, so they do
// not go to the supervisor. An exclusive one needs a descriptor that is open for writing, and so a file in the folder.
var serverFcntls = []uint32{unix.F_GETLK, unix.F_SETLK, unix.F_SETLKW, unix.F_OFD_GETLK, unix.F_OFD_SETLK,
	unix.F_OFD_SETLKW, unix.F_GETPIPE_SZ, unix.F_SETPIPE_SZ}

// The requests of ioctl that golang.org/x/sys lacks under these names. Both architectures have the same numbers.
const (
	fionread = 0x541b
	fionbio  = 0x5421
)

// serverRules returns the rules of Command.Server for the process pid. They precede the common ones.
func serverRules(pid uint32) []unix.SockFilter {
	rules := serverArchRules()
	rule := func(call uint32, body ...unix.SockFilter) { rules = append(rules, when(call, body...)...) }

	for _, call := range slices.Concat(serverCalls, serverArchCalls) {
		rule(call, ret(allow))
	}
	for _, call := range optionalCalls {
		rule(call, retErrno(unix.ENOSYS))
	}

	rule(unix.SYS_SOCKET, allowKnownSockets()...)
	rule(unix.SYS_SETSOCKOPT, allowIfArg(1, unix.IPPROTO_TCP, unix.IPPROTO_UDP)...)
	rule(unix.SYS_SENDTO, allowIfArg(5, 0)...) // without an address
	rule(unix.SYS_SENDMSG, ret(supervise))

	rule(unix.SYS_FALLOCATE, ret(supervise))
	rule(unix.SYS_FLOCK, allowIfArg(1, unix.LOCK_SH, unix.LOCK_SH|unix.LOCK_NB, unix.LOCK_UN,
		unix.LOCK_UN|unix.LOCK_NB)...)
	rule(unix.SYS_FCNTL, allowIfArg(1, slices.Concat(harmlessFcntls, serverFcntls)...)...)
	rule(unix.SYS_IOCTL, allowIfArg(1, slices.Concat(harmlessIoctls, []uint32{fionread, fionbio})...)...)

	// Signal 0 only asks whether a process exists.
	rule(unix.SYS_KILL, slices.Concat([]unix.SockFilter{loadArg(1)}, when(0, ret(allow)), allowIfArg(0, pid))...)
	return rules
}

// allowKnownSockets returns instructions that allow a new socket for TCP, UDP, a path, or questions about interfaces.
//
// The call must not wait for the supervisor. Go makes it without telling its scheduler, so the collector would signal
// the thread until it returns, and each signal restarts the call.
func allowKnownSockets() []unix.SockFilter {
	// Package net tries multipath TCP for each listener, and falls back.
	internet := slices.Concat([]unix.SockFilter{loadArg(2)}, when(unix.IPPROTO_MPTCP, retErrno(unix.EPROTONOSUPPORT)),
		allowIfArg(2, 0, unix.IPPROTO_TCP, unix.IPPROTO_UDP))

	return slices.Concat([]unix.SockFilter{loadArg(0)},
		when(unix.AF_INET, internet...),
		when(unix.AF_INET6, internet...),
		when(unix.AF_NETLINK, allowIfArg(2, unix.NETLINK_ROUTE)...),
		allowIfArg(0, unix.AF_UNIX))
}
