//go:build linux && amd64

package exact

import (
	"encoding/binary"
	"fmt"
	"slices"
	"syscall"
)

// System call numbers that package syscall lacks.
const (
	sysSeccomp     = 317
	sysExecveat    = 322
	sysClone3      = 435
	sysEpollPwait2 = 441

	sysClockAdjtime, sysIOPgetevents, sysPidfdSendSignal, sysIOUringEnter = 305, 333, 424, 426
	sysFutexWaitv, sysFutexWake, sysFutexWait, sysFutexRequeue            = 449, 454, 455, 456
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
	bpfLoad, bpfJumpIfEqual, bpfReturn = 0x20, 0x15, 0x06
	retTrace, retNotify, retAllow      = 0x7ff00000, 0x7fc00000, 0x7fff0000 // SECCOMP_RET_TRACE, SECCOMP_RET_USER_NOTIF, SECCOMP_RET_ALLOW
)

// filter returns a seccomp program, as struct sock_filter entries of eight bytes, that makes the intercepted system
// calls stop for the tracer. If places is true, it also intercepts mmap calls that let the kernel choose an address. If
// observes is false, it intercepts lightCalls. Otherwise it intercepts the calls of a full run, including observedCalls
// and the sending of sigSetxid, and with orders also thread creation. Creating a thread must count as an event, like
// waking one, because earlier tests determine which of the two Go's runtime does.
func filter(places, observes, orders bool) []byte {
	if !observes {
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

func filterFor(calls []uint32, action uint32, places bool) []byte {
	const nr, architecture, first, third, fifth, amd64 = 0, 4, 16, 16 + 2*8, 16 + 4*8, 0xc000003e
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
		add(bpfLoad, 0, 0, third)
		add(bpfJumpIfEqual, 0, 1, sigSetxid)
		add(bpfReturn, 0, 0, action)
		add(bpfReturn, 0, 0, retAllow)
	}
	if places {
		add(bpfJumpIfEqual, 0, 6, syscall.SYS_MMAP)
		add(bpfLoad, 0, 0, first)
		add(bpfJumpIfEqual, 0, 3, 0)
		add(bpfLoad, 0, 0, first+4) // Go's address hints have a zero lower half
		add(bpfJumpIfEqual, 0, 1, 0)
		add(bpfReturn, 0, 0, action)
		add(bpfReturn, 0, 0, retAllow)
	}
	for i, call := range calls {
		add(bpfJumpIfEqual, uint8(len(calls)-i+len(addressCalls)+3), 0, call)
	}
	for i, call := range addressCalls {
		add(bpfJumpIfEqual, uint8(len(addressCalls)-i), 0, call)
	}
	add(bpfReturn, 0, 0, retAllow)
	add(bpfLoad, 0, 0, fifth)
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
