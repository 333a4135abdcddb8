//go:build linux && (amd64 || arm64)

package launcher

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

// LandlockVersion returns the version of the kernel's Landlock, or an error if it has none.
func LandlockVersion() (int, error) {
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

// watchFlags keep a signal from repeating a call that the supervisor has received.
const watchFlags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV

// SupportsWatch reports whether the kernel can serve Profile.Watch. It checks the flags before it reads the filter.
func SupportsWatch() bool {
	_, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, watchFlags, 0)
	return errno == unix.EFAULT
}

// installFilter installs a seccomp filter for the calling thread, and returns its listener, which closes on exec.
func installFilter(filter []unix.SockFilter, watch bool) (int, error) {
	flags := uintptr(unix.SECCOMP_FILTER_FLAG_NEW_LISTENER)
	if watch {
		flags = watchFlags
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	return result(unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program))))
}
