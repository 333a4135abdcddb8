//go:build !linux

package hostlimit

import "math"

// OpenFiles returns the process's limit on open files. Outside Linux it assumes that there is none.
func OpenFiles() int { return math.MaxInt32 }

func memoryAdvice() string { return memory }
