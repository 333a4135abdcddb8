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
	sysPidfdOpen, sysPidfdGetfd = 434, 438
	sysRseq                     = 334
)

// notifyFD is a seccomp notification descriptor, from which a light run receives the program's intercepted system calls.
// A thread blocks in its call until it gets a response.
type notifyFD int

// notification is struct seccomp_notif.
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

// next waits for the next call. ok is false on timeout, and over is true if the program has exited. A negative timeout
// waits forever.
func (n notifyFD) next(within time.Duration) (call notification, ok, over bool) {
	const request, readable, ended = 0xc0502100, 1, 0x10 // SECCOMP_IOCTL_NOTIF_RECV, POLLIN, POLLHUP
	for {
		wanted := struct {
			fd              int32
			events, happens int16
		}{int32(n), readable, 0}
		limit := syscall.NsecToTimespec(int64(within))
		at := unsafe.Pointer(&limit)
		if within < 0 {
			at = nil
		}
		_, _, e := syscall.Syscall6(syscall.SYS_PPOLL, uintptr(unsafe.Pointer(&wanted)), 1, uintptr(at), 0, 0, 0)
		switch {
		case e == syscall.EINTR:
			continue
		case e != 0 || wanted.happens == 0:
			return call, false, e != 0
		case wanted.happens&readable == 0:
			return call, false, wanted.happens&ended != 0
		}
		call = notification{}
		if _, _, e = syscall.Syscall(syscall.SYS_IOCTL, uintptr(n), request, uintptr(unsafe.Pointer(&call))); e == 0 {
			return call, true, false
		} // it has been killed meanwhile
	}
}

// answer completes a call with result, or lets the kernel execute it if made is true.
func (n notifyFD) answer(id uint64, result int64, made bool) {
	const request, goOn = 0xc0182101, 1 // SECCOMP_IOCTL_NOTIF_SEND, SECCOMP_USER_NOTIF_FLAG_CONTINUE
	r := notificationReply{id: id, value: result}
	switch {
	case made:
		r.value, r.flags = 0, goOn
	case result < 0 && result > -4096:
		r.value, r.fail = 0, int32(result)
	}
	_, _, _ = syscall.Syscall(syscall.SYS_IOCTL, uintptr(n), request, uintptr(unsafe.Pointer(&r))) // fails only if the thread was killed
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
