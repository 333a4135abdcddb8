//go:build linux && amd64

package exact

import (
	"fmt"
	"syscall"
	"time"
	"unsafe"
)

// System call numbers that package syscall lacks.
const (
	sysRseq       = 334
	sysPidfdOpen  = 434
	sysPidfdGetfd = 438
)

// notifyFD is a seccomp notification descriptor, from which a light run receives the program's intercepted system
// calls. A thread blocks in its call until it gets a response.
type notifyFD int

// notification is struct seccomp_notif: a system call in which a thread waits for an answer.
type notification struct {
	id            uint64
	thread, flags uint32
	call          int32
	architecture  uint32
	pc            uint64
	arguments     [6]uint64
}

// notificationReply is struct seccomp_notif_resp.
type notificationReply struct {
	id          uint64
	value       int64
	fail, flags int32
}

// takeDescriptor copies a descriptor of another process.
func takeDescriptor(process, fd int) (int, error) {
	p, _, e := syscall.Syscall(sysPidfdOpen, uintptr(process), 0, 0)
	if e != 0 {
		return -1, fmt.Errorf("open process %d (pidfd_open): %w", process, e)
	}
	defer func() { _ = syscall.Close(int(p)) }()
	n, _, e := syscall.Syscall(sysPidfdGetfd, p, uintptr(fd), 0)
	if e != 0 {
		return -1, fmt.Errorf("take descriptor %d of process %d (pidfd_getfd): %w", fd, process, e)
	}
	return int(n), nil
}

// next waits for the next call. ok is false on timeout, and exited is true if the program has exited. A negative
// timeout waits forever.
func (n notifyFD) next(timeout time.Duration) (call notification, ok, exited bool) {
	const request, readable, hungUp = 0xc0502100, 1, 0x10 // SECCOMP_IOCTL_NOTIF_RECV, POLLIN, POLLHUP
	for {
		pollFD := struct {
			fd              int32
			events, revents int16
		}{int32(n), readable, 0}
		limit := syscall.NsecToTimespec(int64(timeout))
		at := unsafe.Pointer(&limit)
		if timeout < 0 {
			at = nil
		}
		_, _, e := syscall.Syscall6(syscall.SYS_PPOLL, uintptr(unsafe.Pointer(&pollFD)), 1, uintptr(at), 0, 0, 0)
		switch {
		case e == syscall.EINTR:
			continue
		case e != 0 || pollFD.revents == 0:
			return call, false, e != 0
		case pollFD.revents&readable == 0:
			return call, false, pollFD.revents&hungUp != 0
		}

		// The receive fails if the thread was killed after the poll. The wait then begins again.
		call = notification{}
		_, _, e = syscall.Syscall(syscall.SYS_IOCTL, uintptr(n), request, uintptr(unsafe.Pointer(&call)))
		if e == 0 {
			return call, true, false
		}
	}
}

// answer completes a call with result, or lets the kernel execute it if execute is true.
func (n notifyFD) answer(id uint64, result int64, execute bool) {
	const request, flagContinue = 0xc0182101, 1 // SECCOMP_IOCTL_NOTIF_SEND, SECCOMP_USER_NOTIF_FLAG_CONTINUE
	r := notificationReply{id: id, value: result}
	switch {
	case execute:
		r.value = 0
		r.flags = flagContinue
	case result < 0 && result > -4096:
		r.value = 0
		r.fail = int32(result)
	}

	// This fails only if the thread was killed.
	_, _, _ = syscall.Syscall(syscall.SYS_IOCTL, uintptr(n), request, uintptr(unsafe.Pointer(&r)))
}

// pollNow polls a copy of the program's epoll descriptor without blocking, and writes the events to the program's
// buffer.
func pollNow(process, fd int, to uint64, most int) (int64, error) {
	own, err := takeDescriptor(process, fd)
	if err != nil {
		return 0, err
	}
	defer func() { _ = syscall.Close(own) }()
	events := make([]syscall.EpollEvent, min(max(most, 1), 1<<10))
	n, err := syscall.EpollWait(own, events, 0)
	if err != nil || n == 0 {
		return 0, err
	}
	size := n * int(unsafe.Sizeof(events[0]))
	if !writeMemory(process, to, unsafe.Slice((*byte)(unsafe.Pointer(&events[0])), size)) {
		return 0, syscall.EFAULT
	}
	return int64(n), nil
}
