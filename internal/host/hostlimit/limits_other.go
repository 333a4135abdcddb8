//go:build !linux

package hostlimit

import "math"

// OpenFiles returns the process's limit on open files. Outside Linux it assumes that there is none.
func OpenFiles() int { return math.MaxInt32 }

// Memory returns how many bytes of memory the process may use. Outside Linux it assumes that there is no limit.
func Memory() int64 { return math.MaxInt64 }

// SharedMemoryDir returns a directory in memory for scratch files. Outside Linux there is none, and it returns "".
func SharedMemoryDir() string { return "" }

func memoryAdvice() string { return memory }
