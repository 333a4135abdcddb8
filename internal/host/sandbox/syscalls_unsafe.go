//go:build linux && (amd64 || arm64)

package sandbox

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// This file has the system calls for which golang.org/x/sys has no function.

func result(value, _ uintptr, errno unix.Errno) (int, error) {
	if errno != 0 {
		return 0, errno
	}
	return int(value), nil
}

func landlockVersion() (int, error) {
	return result(unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, 0, 0, unix.LANDLOCK_CREATE_RULESET_VERSION))
}

// newRuleset returns a ruleset that denies the given kinds of access to files.
func newRuleset(handled uint64) (int, error) {
	attr := unix.LandlockRulesetAttr{Handled_access_fs: handled}
	return result(unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, uintptr(unsafe.Pointer(&attr)), unsafe.Sizeof(attr), 0))
}

func allowBeneath(ruleset, fd int, access uint64) error {
	attr := unix.LandlockPathBeneathAttr{Allowed_access: access, Parent_fd: int32(fd)}
	_, err := result(unix.Syscall6(unix.SYS_LANDLOCK_ADD_RULE, uintptr(ruleset), unix.LANDLOCK_RULE_PATH_BENEATH,
		uintptr(unsafe.Pointer(&attr)), 0, 0, 0))
	return err
}

func restrictSelf(ruleset int) error {
	_, err := result(unix.Syscall(unix.SYS_LANDLOCK_RESTRICT_SELF, uintptr(ruleset), 0, 0))
	return err
}

// installFilter installs a seccomp filter for the calling thread, and returns its listener, which closes on exec.
func installFilter(filter []unix.SockFilter) (int, error) {
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	return result(unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_NEW_LISTENER,
		uintptr(unsafe.Pointer(&program))))
}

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
	_, err := result(unix.Syscall(unix.SYS_IOCTL, uintptr(listener), unix.SECCOMP_IOCTL_NOTIF_RECV,
		uintptr(unsafe.Pointer(r))))
	return r, err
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
		_, err := result(unix.Syscall(unix.SYS_IOCTL, uintptr(listener), operation, uintptr(arg)))
		if err != unix.EINTR {
			return err
		}
	}
}
