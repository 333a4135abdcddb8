package hostlimit

import (
	"math"
	"runtime/debug"
)

// AllowedMemory returns Memory divided by the number of processes that share it, or GOMEMLIMIT if that is less. It
// returns 0 if neither is known.
func AllowedMemory(processes int64) uint64 {
	return leastKnown(Memory()/processes, debug.SetMemoryLimit(-1))
}

func leastKnown(limits ...int64) (least uint64) {
	for _, limit := range limits {
		isKnown := limit > 0 && limit < math.MaxInt64
		if isKnown && (least == 0 || uint64(limit) < least) {
			least = uint64(limit)
		}
	}
	return least
}
