package probe

import "syscall"

// syncNothing makes a system call that has no effect, but that the sandbox reports.
func syncNothing() { _, _, _ = syscall.Syscall(syscall.SYS_MSYNC, 0, 0, 0) }
