//go:build !linux

package sim

import "syscall"

// bound returns nil: this system cannot kill children when their parent exits.
func bound() *syscall.SysProcAttr { return nil }
