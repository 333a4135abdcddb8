package cputime

import (
	"time"

	"golang.org/x/sys/unix"
)

// Process returns the CPU time that all threads of this process have used.
func Process() time.Duration { return read(unix.CLOCK_PROCESS_CPUTIME_ID) }

// Thread returns the CPU time of the calling thread. The caller must be locked to it between two readings.
func Thread() time.Duration { return read(unix.CLOCK_THREAD_CPUTIME_ID) }

func read(clock int32) time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(clock, &t) // it fails only for an unknown clock
	return time.Duration(t.Nano())
}
