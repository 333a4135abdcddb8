//go:build linux

package sim

import "syscall"

// bound puts a child in its own process group, so that only this process handles Ctrl-C. The kernel kills the child
// when the thread that started it exits, so the child cannot outlive this process. The caller must keep that thread
// until the child has exited.
func bound() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
