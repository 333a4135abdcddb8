package node

import "math"

// queryBytes returns a replica's canister.EngineConfig.QueryBytes. goLimit is the value of GOMEMLIMIT, and hostMemory
// returns the limit of the cgroup or the machine, or 0. An exact run hides the real host from that function.
func queryBytes(goLimit int64, hostMemory func() int64) uint64 {
	const (
		// ownShare divides memory that the replica has to itself.
		ownShare = 8
		// hostShare divides memory that nine replicas may share. Their copies then take 28% of it together, and leave
		// the rest for each one's live memory, pages and first copy.
		hostShare = 32
		// usual lets small programs answer concurrently on a small host too.
		usual = 128 << 20
	)
	if goLimit != math.MaxInt64 {
		return uint64(max(goLimit/ownShare, 1))
	}

	memory := hostMemory()
	if memory <= 0 || memory == math.MaxInt64 {
		return usual
	}
	return uint64(max(memory/hostShare, min(usual, memory/ownShare), 1))
}
