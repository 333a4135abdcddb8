//go:build linux && amd64

package exact

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"syscall"
)

// A sealed run (Options.Sealed) removes sources of nondeterminism that other runs only warn of. It does so by changing
// what the system offers, so it suits only a program that is known to cope:
//
//	TCP                       delivers within the write call, and a timer that fires is reported (sealedtcp.go)
//	pipes of child processes  do not block, since the kernel would wake a blocked thread while another one runs
//	file locks                do not block either: flock is tried again after a virtual pause
//	process IDs               getpid and getppid return a fixed number
//	the program's location    os.Executable returns /proc/self/exe
//	the machine's counters    sysinfo returns constants; other calls, and files such as /proc/self/statm, fail
//	resident pages            all pages look resident, and none is huge (residency.go)
//	long computations         are never preempted

const (
	warnBlocked = "a thread blocked in the kernel, which decides when it goes on"
	warnMissed  = "a wait for a child process ended, and the scheduler did not see why"
)

const sysPerfEventOpen = 298

// refusedCalls fail in a sealed run, as on a system that lacks them.
var refusedCalls = []uint32{sysPerfEventOpen, syscall.SYS_GETRUSAGE, syscall.SYS_TIMES, syscall.SYS_STATFS,
	syscall.SYS_FSTATFS}

// sealFilter returns a seccomp program that refuses refusedCalls, intercepts readlinkat, mincore and PAGEMAP_SCAN, and
// ignores SO_KEEPALIVE, whose timer counts real time.
func sealFilter() (p []byte) {
	const nr, secondArg, thirdArg, retErrno = 0, 16 + 8, 16 + 2*8, 0x50000 // SECCOMP_RET_ERRNO
	add := func(code uint16, yes, no uint8, k uint32) {
		p = binary.LittleEndian.AppendUint32(append(binary.LittleEndian.AppendUint16(p, code), yes, no), k)
	}

	add(bpfLoad, 0, 0, nr)
	for _, call := range refusedCalls {
		add(bpfJumpIfEqual, 0, 1, call)
		add(bpfReturn, 0, 0, retErrno|uint32(syscall.ENOSYS))
	}
	for _, call := range []uint32{syscall.SYS_READLINKAT, syscall.SYS_MINCORE} {
		add(bpfJumpIfEqual, 0, 1, call)
		add(bpfReturn, 0, 0, retTrace)
	}

	add(bpfJumpIfEqual, 0, 4, syscall.SYS_IOCTL)
	add(bpfLoad, 0, 0, secondArg)
	add(bpfJumpIfEqual, 0, 1, pagemapScan)
	add(bpfReturn, 0, 0, retTrace)
	add(bpfReturn, 0, 0, retAllow)

	// With errno 0, setsockopt succeeds without being executed.
	add(bpfJumpIfEqual, 0, 5, syscall.SYS_SETSOCKOPT)
	add(bpfLoad, 0, 0, secondArg)
	add(bpfJumpIfEqual, 0, 3, syscall.SOL_SOCKET)
	add(bpfLoad, 0, 0, thirdArg)
	add(bpfJumpIfEqual, 0, 1, syscall.SO_KEEPALIVE)
	add(bpfReturn, 0, 0, retErrno)
	add(bpfReturn, 0, 0, retAllow)
	return p
}

// seal applies the settings of a sealed run (Options.Sealed) to its first process, from which all later processes
// inherit them.
func (ld *loader) seal(m *image) (err error) {
	if !ld.network.private {
		return fmt.Errorf("the system does not permit %s: %w", lackOfNetwork, syscall.EPERM)
	}

	// pollInTracer will copy descriptors of the program. If the system forbids that, the run fails here.
	input, err := takeDescriptor(m.in.id, 0)
	if err != nil {
		return err
	}
	_ = syscall.Close(input)

	if ld.network.tcp, err = watchTCP(m.in.id); err != nil {
		return err
	}
	if err := m.disablePageMerging(); err != nil {
		return err
	}
	return m.installFilter(sealFilter())
}

// unblockPipes makes the pipes that a child process inherits non-blocking. Go then waits for them in its poller.
func (m *image) unblockPipes(p *process) error {
	var errs []error
	for _, fd := range p.openDescriptors() {
		if strings.HasPrefix(p.descriptor(fd), "pipe:") {
			_, err := m.in.call(syscall.SYS_FCNTL, fd, syscall.F_SETFL, syscall.O_NONBLOCK)
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// answerSealed handles system calls whose result would depend on the host (process IDs, sysinfo, and opening files that
// change by themselves), by returning a fixed result or an error. It reports whether it answered the thread's call.
func (t *thread) answerSealed() bool {
	switch call := t.call(); {
	case call == syscall.SYS_GETPPID, call == syscall.SYS_GETPID && !t.callsForRuntime():
		t.answer(unusedPID)
	case call == syscall.SYS_SYSINFO:
		const size, total, free, unit, memory = 112, 32, 40, 104, 16 << 30 // struct sysinfo
		var info [size]byte
		binary.LittleEndian.PutUint64(info[total:], memory)
		binary.LittleEndian.PutUint64(info[free:], memory)
		binary.LittleEndian.PutUint32(info[unit:], 1)
		_ = writeMemory(t.proc.id, t.argument(0), info[:]) // the program reads nothing from a bad address
		t.answer(0)
	case call == syscall.SYS_OPEN && hiddenWhenSealed(t.proc.cString(t.argument(0))),
		call == syscall.SYS_OPENAT && hiddenWhenSealed(t.proc.cString(t.argument(1))):
		t.fail(syscall.EACCES)
	default:
		return false
	}
	return true
}

// hiddenWhenSealed reports whether a sealed run may not open the file. Programs find their cgroup's limits through the
// mount table, which differs between hosts and changes whenever a container starts.
func hiddenWhenSealed(name string) bool {
	return changesByItself(name) || name == "/proc/self/mountinfo"
}

// redirectSelfKill redirects a kill system call to the caller's real process if it names the fake process ID that
// getpid returns in a sealed run.
func (t *thread) redirectSelfKill() {
	if t.call() == syscall.SYS_KILL && t.argument(0) == unusedPID {
		t.regs.Rdi, t.regsDirty = uint64(t.proc.id), true
	}
}

// awaitsChild reports whether a thread that is blocked in the kernel waits for a child process. Such a wait is
// deterministic: only a child's exit ends it, and the scheduler sees every exit.
func (t *thread) awaitsChild() bool {
	return t.call() == syscall.SYS_WAIT4 || t.call() == syscall.SYS_WAITID
}
