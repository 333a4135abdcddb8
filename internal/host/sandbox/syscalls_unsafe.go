//go:build linux && (amd64 || arm64)

package sandbox

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// This file has the system calls for which golang.org/x/sys has no function.

// request is a system call that waits for the supervisor: struct seccomp_notif.
type request struct {
	id     uint64
	thread uint32
	_      uint32 // flags
	call   uint32
	arch   uint32
	_      uint64 // instruction pointer
	args   [6]uint64
}

// response is struct seccomp_notif_resp.
type response struct {
	id    uint64
	value int64
	errno int32 // negative
	flags uint32
}

func receiveRequest(listener int) (*request, error) {
	r := new(request)
	return r, ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(r))
}

// checkWaiting returns ENOENT if the call of a request has been interrupted.
func checkWaiting(listener int, id uint64) error {
	return operate(listener, unix.SECCOMP_IOCTL_NOTIF_ID_VALID, unsafe.Pointer(&id))
}

func sendResponse(listener int, r response) error {
	return operate(listener, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&r))
}

// replaceDescriptor makes the descriptor in the first argument of a request a copy of ours, as dup3 would.
func replaceDescriptor(listener int, r *request, ours, flags int) error {
	// This is struct seccomp_notif_addfd.
	arg := struct {
		id                             uint64
		mode, source, target, newFlags uint32
	}{id: r.id, mode: unix.SECCOMP_ADDFD_FLAG_SETFD, source: uint32(ours), target: uint32(r.args[0]),
		newFlags: uint32(flags)}
	return operate(listener, unix.SECCOMP_IOCTL_NOTIF_ADDFD, unsafe.Pointer(&arg))
}

// operate performs an operation on a request. It repeats one that a signal interrupts, or the call would wait forever.
func operate(listener int, operation uintptr, arg unsafe.Pointer) error {
	for {
		if err := ioctl(listener, operation, arg); err != unix.EINTR {
			return err
		}
	}
}

func ioctl(fd int, operation uintptr, arg unsafe.Pointer) error {
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), operation, uintptr(arg)); errno != 0 {
		return errno
	}
	return nil
}
