// Package mapping decides when a replica maps its state from a checkpoint.
package mapping

import (
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
)

const (
	DefaultQuiet = 6 * time.Second
	// pollsPerQuiet is the number of the policy's intervals in Config.MapQuiet.
	pollsPerQuiet = 3
	// maxPolls bounds the quiet time that a mapping waits for: five minutes by default.
	maxPolls = 150
	// quietBytes is the most that a quiet state changes in an interval.
	quietBytes = 1 << 20

	// A mapping verifies all files, so it waits until this share of the large memories is private.
	privateShare = 8
	// The newest checkpoint will do, unless it lacks more than this share of the private pages.
	unsavedShare = 4
	// Replaced files are released once they exceed this share of the large memories.
	replacedShare = 32
	// Unmapping needs six copies of the state for a moment, and three replicas may share a host. So it is for states up
	// to this share of the host's memory.
	unmapShare = 18
)

type Action int

const (
	Nothing   Action = iota
	MapNewest        // map the newest checkpoint
	MapNewCheckpoint
	Unmap // copy the mapped pages to memory
)

// Policy decides when a replica maps its state. It counts time in polls, one for each interval.
type Policy struct {
	Interval time.Duration
	// HostMemory is the memory of the host or the cgroup in bytes, or 0 if it is unknown.
	HostMemory uint64
	// quiet counts the quiet polls since the last burst or mapping, and wait is how many a mapping needs. Each mapping
	// doubles that, since the next burst may undo it. A long rest resets it.
	quiet, wait int
	// skip counts down the polls after a failure. mustSave is set until the next new checkpoint.
	skip     int
	mustSave bool
}

func NewPolicy(quiet time.Duration, hostMemory int64) Policy {
	return Policy{Interval: quiet / pollsPerQuiet, HostMemory: uint64(max(hostMemory, 0)), wait: pollsPerQuiet}
}

// Next returns what to do after a poll of the state.
func (p *Policy) Next(f fsm.Footprint) Action {
	p.quiet++
	if f.Changed > quietBytes {
		p.quiet = 0
	}
	if p.quiet >= 4*p.wait {
		p.wait = pollsPerQuiet
	}
	if p.skip > 0 {
		p.skip--
		return Nothing
	}

	// A load that rewrites most pages would replace the next files too, and fault on every page again.
	rewritesMost := p.quiet == 0 && f.Private >= f.Large/2
	// In a cluster that has lost voters, a mapped memory of any size no longer counts as large.
	size := max(f.Large, f.Mapped)
	hasRoomToUnmap := p.HostMemory == 0 || size <= p.HostMemory/unmapShare

	switch {
	case p.quiet >= p.wait && f.Private > f.Large/privateShare:
		p.quiet = 0
		p.wait = min(2*p.wait, maxPolls)
		if p.mustSave || f.Unsaved > f.Private/unsavedShare {
			p.mustSave = false
			return MapNewCheckpoint
		}
		return MapNewest

	case f.Replaced <= size/replacedShare:
		return Nothing

	case hasRoomToUnmap && (f.Large == 0 || rewritesMost):
		return Unmap
	}
	return MapNewest
}

// Failed postpones the next attempt.
func (p *Policy) Failed() {
	p.quiet = 0
	p.skip = p.wait
	p.wait = min(2*p.wait, maxPolls)
	p.mustSave = true
}
