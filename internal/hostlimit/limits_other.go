//go:build !linux

package hostlimit

import "math"

// OpenFiles returns how many files the process may have open. Only Linux is asked.
func OpenFiles() int { return math.MaxInt32 }

func memoryAdvice() string { return memory }
