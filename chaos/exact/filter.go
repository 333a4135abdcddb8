//go:build linux && amd64

package exact

import (
	"encoding/binary"
	"fmt"
	"slices"
	"syscall"
)

// A seccomp filter selects the system calls at which a thread stops for the scheduler. Such a call is "intercepted".
// All other calls run at native speed. This file lists the intercepted calls, and builds and installs the filter.

// System call numbers that package syscall lacks.
const (
	sysClockAdjtime    = 305
	sysSeccomp         = 317
	sysExecveat        = 322
	sysIOPgetevents    = 333
	sysPidfdSendSignal = 424
	sysIOUringEnter    = 426
	sysClone3          = 435
	sysEpollPwait2     = 441
	sysFutexWaitv      = 449
	sysFutexWake       = 454
	sysFutexWait       = 455
	sysFutexRequeue    = 456
)

// commonCalls lists the intercepted system calls: those that start, end, block or wake a thread, or that return
// nondeterministic data.
var commonCalls = []uint32{
	syscall.SYS_FUTEX, syscall.SYS_SCHED_YIELD, syscall.SYS_NANOSLEEP, syscall.SYS_CLOCK_NANOSLEEP,
	syscall.SYS_EPOLL_WAIT, syscall.SYS_EPOLL_PWAIT, sysEpollPwait2, syscall.SYS_POLL, syscall.SYS_PPOLL,
	syscall.SYS_EXIT, syscall.SYS_EXECVE, sysExecveat, syscall.SYS_WAIT4, syscall.SYS_WAITID, syscall.SYS_FLOCK,
	sysGetrandom, syscall.SYS_BIND, syscall.SYS_CONNECT, syscall.SYS_SCHED_GETAFFINITY,
	syscall.SYS_ACCEPT, syscall.SYS_ACCEPT4, syscall.SYS_GETSOCKNAME, syscall.SYS_GETPEERNAME,
	syscall.SYS_CLOCK_GETTIME, syscall.SYS_GETTIMEOFDAY, syscall.SYS_TIME, syscall.SYS_SETPRIORITY,
}

// lightCalls lists the calls that are intercepted with Options.Light, whether or not the run is traced.
var lightCalls = append(slices.Clip(commonCalls), syscall.SYS_READLINKAT)

// tracedCalls lists the further calls that are intercepted without Options.Light.
var tracedCalls = append([]uint32{
	syscall.SYS_SELECT, syscall.SYS_PSELECT6, syscall.SYS_PAUSE, syscall.SYS_RT_SIGSUSPEND, syscall.SYS_RT_SIGTIMEDWAIT,
	sysFutexWaitv, sysFutexWake, sysFutexWait, sysFutexRequeue,
}, signalCalls...)

// addressCalls lists the calls that are intercepted only if their fifth argument, a socket address, is not null.
var addressCalls = []uint32{syscall.SYS_SENDTO, syscall.SYS_RECVFROM}

// BPF opcodes and seccomp return values.
const (
	bpfLoad        = 0x20 // loads the word at an offset of struct seccomp_data
	bpfJumpIfEqual = 0x15 // skips one number of instructions if that word equals a constant, and another if not
	bpfReturn      = 0x06

	retTrace  = 0x7ff00000 // SECCOMP_RET_TRACE
	retNotify = 0x7fc00000 // SECCOMP_RET_USER_NOTIF
	retAllow  = 0x7fff0000 // SECCOMP_RET_ALLOW
)

// filter returns a seccomp program, as struct sock_filter entries of eight bytes, that makes the intercepted system
// calls stop for the tracer. If places is true, it also intercepts mmap calls that let the kernel choose an address. If
// full is false, it intercepts lightCalls. Otherwise it intercepts the calls of a full run, including auditedCalls and
// the sending of sigSetxid, and with orders also thread creation. Creating a thread must count as an event, like waking
// one, because earlier tests determine which of the two Go's runtime does.
func filter(places, full, orders bool) []byte {
	if !full {
		return filterFor(lightCalls, retTrace, places)
	}
	calls := slices.Concat(commonCalls, tracedCalls, auditedCalls, []uint32{syscall.SYS_TGKILL})
	if orders {
		calls = append(calls, syscall.SYS_CLONE, sysClone3)
	}
	return filterFor(calls, retTrace, places)
}

// lightFilter returns the seccomp program for a run that is not traced.
func lightFilter() []byte {
	return filterFor(slices.Concat(lightCalls, threadStartCalls, cloneCalls), retNotify, false)
}

// filterFor returns a seccomp program that returns action for calls, and for addressCalls with an address. It allows
// all other calls. tgkill and mmap are selected by their arguments, as filter describes.
func filterFor(calls []uint32, action uint32, places bool) []byte {
	// The first five are offsets in struct seccomp_data, and amd64 is AUDIT_ARCH_X86_64.
	const nr, architecture, firstArg, thirdArg, fifthArg, amd64 = 0, 4, 16, 16 + 2*8, 16 + 4*8, 0xc000003e
	var p []byte
	add := func(code uint16, yes, no uint8, k uint32) {
		p = binary.LittleEndian.AppendUint16(p, code)
		p = binary.LittleEndian.AppendUint32(append(p, yes, no), k)
	}

	add(bpfLoad, 0, 0, architecture)
	add(bpfJumpIfEqual, 1, 0, amd64)
	add(bpfReturn, 0, 0, retAllow)
	add(bpfLoad, 0, 0, nr)

	if slices.Contains(calls, syscall.SYS_TGKILL) {
		add(bpfJumpIfEqual, 0, 4, syscall.SYS_TGKILL)
		add(bpfLoad, 0, 0, thirdArg)
		add(bpfJumpIfEqual, 0, 1, sigSetxid)
		add(bpfReturn, 0, 0, action)
		add(bpfReturn, 0, 0, retAllow)
	}

	if places {
		add(bpfJumpIfEqual, 0, 6, syscall.SYS_MMAP)
		add(bpfLoad, 0, 0, firstArg)
		add(bpfJumpIfEqual, 0, 3, 0)
		add(bpfLoad, 0, 0, firstArg+4) // Go's address hints have a zero lower half
		add(bpfJumpIfEqual, 0, 1, 0)
		add(bpfReturn, 0, 0, action)
		add(bpfReturn, 0, 0, retAllow)
	}

	// One of calls jumps to the last instruction, and one of addressCalls to the check of its fifth argument.
	for i, call := range calls {
		add(bpfJumpIfEqual, uint8(len(calls)-i+len(addressCalls)+3), 0, call)
	}
	for i, call := range addressCalls {
		add(bpfJumpIfEqual, uint8(len(addressCalls)-i), 0, call)
	}
	add(bpfReturn, 0, 0, retAllow)
	add(bpfLoad, 0, 0, fifthArg)
	add(bpfJumpIfEqual, 0, 1, 0)
	add(bpfReturn, 0, 0, retAllow)
	add(bpfReturn, 0, 0, action)
	return p
}

// installFilter installs the seccomp filter, so that the program and its children stop before each intercepted call.
func (m *image) installFilter(filter []byte) error {
	const setFilter = 1
	at, err := m.writeFilter(filter)
	if err != nil {
		return err
	}
	if _, err := m.in.call(sysSeccomp, setFilter, 0, at); err != nil {
		return fmt.Errorf("install a filter for calls (seccomp): %w", err)
	}
	return nil
}

// writeFilter copies a seccomp program and its struct sock_fprog to just below the program's stack, and returns the
// struct's address. It also sets no_new_privs, which an unprivileged process needs to install a filter.
func (m *image) writeFilter(program []byte) (at uint64, err error) {
	const noNewPrivileges = 38
	at = (m.in.savedRegs.Rsp - 4096) &^ 15
	header := binary.LittleEndian.AppendUint64(nil, uint64(len(program)/8))
	header = binary.LittleEndian.AppendUint64(header, at+16)
	if err := poke(m.in.id, at, append(header, program...)); err != nil {
		return at, err
	}
	if _, err := m.in.call(syscall.SYS_PRCTL, noNewPrivileges, 1, 0, 0, 0); err != nil {
		return at, fmt.Errorf("give up privileges to come (prctl): %w", err)
	}
	return at, nil
}
