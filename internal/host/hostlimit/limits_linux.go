package hostlimit

import (
	"fmt"
	"math"
	"syscall"
)

// OpenFiles returns how many files the process may have open.
func OpenFiles() int { return int(min(current(syscall.RLIMIT_NOFILE), math.MaxInt32)) }

const unlimited = math.MaxUint64

func current(resource int) uint64 {
	var limit syscall.Rlimit
	if syscall.Getrlimit(resource, &limit) != nil {
		return unlimited
	}
	return limit.Cur
}

// memoryAdvice returns the advice for ENOMEM: its possible causes, and the values of ulimit -v and -d if they are set.
func memoryAdvice() string {
	advice := memory
	if bytes := current(syscall.RLIMIT_AS); bytes != unlimited {
		advice += fmt.Sprintf("; ulimit -v is %d KiB: make it unlimited (LimitAS under systemd)", bytes>>10)
	}
	if bytes := current(syscall.RLIMIT_DATA); bytes != unlimited {
		advice += fmt.Sprintf("; ulimit -d is %d KiB: make it unlimited (LimitDATA under systemd)", bytes>>10)
	}
	return advice
}
