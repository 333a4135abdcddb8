package metadata

import "hash/fnv"

// BurstExport is the function of a Go package's module that runs one step of a search's burst. It is no entry point, so
// replicas never call it. Its parameters are one of the steps below, and the length of the message's argument. It traps
// if a property fails.
//
// Modules outlive the release that built them, so other parameters need another name.
const BurstExport = "lockstep_burst"

const (
	// BurstInvariants is the step that checks the invariants.
	BurstInvariants = 0
	// BurstAtRest is the step that checks the properties at rest.
	BurstAtRest = 1
)

// BurstUpdate returns the step that calls the update with the given exported name, and then checks the invariants. It
// answers as the update does.
func BurstUpdate(name string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(name))
	return h.Sum64() | 1<<63
}
