package hostlimit

import (
	"math"
	"runtime/debug"
)

// AllowedMemory returns the least of Memory and GOMEMLIMIT, by which an operator announces the memory of a replica. It
// returns 0 if neither is known.
func AllowedMemory() uint64 { return leastKnown(Memory(), debug.SetMemoryLimit(-1)) }

func leastKnown(limits ...int64) (least uint64) {
	for _, limit := range limits {
		isKnown := limit > 0 && limit < math.MaxInt64
		if isKnown && (least == 0 || uint64(limit) < least) {
			least = uint64(limit)
		}
	}
	return least
}
