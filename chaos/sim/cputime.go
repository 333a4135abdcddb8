//go:build unix

package sim

import (
	"syscall"
	"time"
)

func cpuTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0 // it never fails on Linux
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
