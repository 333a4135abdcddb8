//go:build linux && amd64

package exact

import (
	"syscall"
	"unsafe"
)

// This file wraps the tracer's own system calls that take raw pointers, and that package syscall does not offer.

// System call numbers that package syscall lacks.
const (
	sysProcessVMReadv  = 310
	sysProcessVMWritev = 311
	sysGetrandom       = 318
	sysMemfdCreate     = 319
)

// Arguments for waitid. They select only the stops of threads that the calling thread traces.
const (
	oneThread      = 1                           // P_PID
	withoutWaiting = 1                           // WNOHANG
	wantStops      = 2 | 0x40000000 | 0x20000000 // WSTOPPED, __WALL, __WNOTHREAD
)

// waitForStop waits for the next stop of a traced thread, and returns its ID and status. The ID is 0 if flags include
// withoutWaiting and no thread has stopped. ECHILD means that the thread has exited.
func waitForStop(kind, id, flags int) (thread, status int, err error) {
	var info [32]int32 // siginfo_t: the fifth word is the thread, the seventh its status
	for {
		_, _, e := syscall.Syscall6(syscall.SYS_WAITID, uintptr(kind), uintptr(id), uintptr(unsafe.Pointer(&info)),
			uintptr(wantStops|flags), 0, 0)
		switch e {
		case 0:
			return int(info[4]), int(info[6]), nil
		case syscall.EINTR:
		default:
			return 0, 0, e
		}
	}
}

// readMemory and writeMemory copy from and to a process, which need not be stopped. They report whether all bytes were
// copied.
func readMemory(pid int, at uint64, data []byte) bool {
	return copyMemory(sysProcessVMReadv, pid, at, data)
}
func writeMemory(pid int, at uint64, data []byte) bool {
	return copyMemory(sysProcessVMWritev, pid, at, data)
}

func copyMemory(call uintptr, pid int, at uint64, data []byte) bool {
	if len(data) == 0 {
		return true
	}
	here := syscall.Iovec{Base: &data[0], Len: uint64(len(data))} // a pointer, which moves with the stack
	there := [2]uint64{at, uint64(len(data))}
	n, _, _ := syscall.Syscall6(call, uintptr(pid), uintptr(unsafe.Pointer(&here)), 1,
		uintptr(unsafe.Pointer(&there)), 1, 0)
	return int(n) == len(data)
}

// sharedMemory creates an anonymous in-memory file.
func sharedMemory(size int64) (fd int, err error) {
	name := [...]byte{'c', 'l', 'o', 'c', 'k', 0}
	const closeOnExec = 1
	n, _, e := syscall.Syscall(sysMemfdCreate, uintptr(unsafe.Pointer(&name)), closeOnExec, 0)
	if e != 0 {
		return -1, e
	}
	if err := syscall.Ftruncate(int(n), size); err != nil {
		_ = syscall.Close(int(n))
		return -1, err
	}
	return int(n), nil
}

// disableStopSignals disables SIGCHLD for stops of traced threads. The tracer learns of them by waiting, and each
// signal would needlessly wake another thread.
func disableStopSignals() {
	const noChildStops, maskSize = 1, 8 // SA_NOCLDSTOP
	var action [4]uint64                // struct sigaction of the kernel: handler, flags, restorer, mask
	call := func(set, get *[4]uint64) syscall.Errno {
		_, _, e := syscall.RawSyscall6(syscall.SYS_RT_SIGACTION, uintptr(syscall.SIGCHLD),
			uintptr(unsafe.Pointer(set)), uintptr(unsafe.Pointer(get)), maskSize, 0, 0)
		return e
	}
	if call(nil, &action) == 0 && action[1]&noChildStops == 0 {
		action[1] |= noChildStops
		_ = call(&action, nil)
	}
}

// sharedSegment creates and attaches System V memory. It is removed when the last process detaches it; until then,
// Linux lets others attach it.
func sharedSegment(size int) (id int, data []byte, err error) {
	const private, remove = 0, 0 // IPC_PRIVATE, IPC_RMID
	n, _, e := syscall.Syscall(syscall.SYS_SHMGET, private, uintptr(size), 0o600)
	if e != 0 {
		return -1, nil, e
	}
	at, _, e := syscall.Syscall(syscall.SYS_SHMAT, n, 0, 0)
	_, _, _ = syscall.Syscall(syscall.SYS_SHMCTL, n, remove, 0)
	if e != 0 {
		return -1, nil, e
	}
	return int(n), unsafe.Slice((*byte)(unsafe.Add(nil, at)), size), nil
}

func detachSegment(data []byte) {
	_, _, _ = syscall.Syscall(syscall.SYS_SHMDT, uintptr(unsafe.Pointer(&data[0])), 0, 0)
}

// faultAddress returns the address at which a thread that is stopped with SIGSEGV has faulted, or 0.
func faultAddress(id int) uint64 {
	var info [16]uint64 // siginfo_t: the third word is si_addr
	_, _, _ = syscall.Syscall6(syscall.SYS_PTRACE, syscall.PTRACE_GETSIGINFO, uintptr(id), 0,
		uintptr(unsafe.Pointer(&info)), 0, 0)
	return info[2]
}

// hasTimeout reports whether a process's descriptor is a socket with a nonzero timeout for option, which is SO_RCVTIMEO
// or SO_SNDTIMEO.
func hasTimeout(process, fd, option int) bool {
	own, err := takeDescriptor(process, fd)
	if err != nil {
		return false
	}
	defer func() { _ = syscall.Close(own) }()
	var timeout syscall.Timeval
	size := uint32(unsafe.Sizeof(timeout))
	_, _, _ = syscall.Syscall6(syscall.SYS_GETSOCKOPT, uintptr(own), syscall.SOL_SOCKET, uintptr(option),
		uintptr(unsafe.Pointer(&timeout)), uintptr(unsafe.Pointer(&size)), 0) // it stays zero on failure
	return timeout.Nano() != 0
}
