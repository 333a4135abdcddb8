package mapping

import "github.com/lockstep-raft/lockstep/fsm"

const (
	// pollsPerQuiet is the number of polls in Config.Quiet.
	pollsPerQuiet = 3
	// maxPolls bounds the quiet time that a mapping waits for: five minutes by default.
	maxPolls = 150
	// quietBytes is the most that a quiet state changes between two polls.
	quietBytes = 1 << 20

	// A mapping verifies all files, so it waits until this share of the state is private.
	privateShare = 8
	// A mapping may copy this share of the private pages, which raises the peak by as much. The newest checkpoint will
	// do, unless it lacks more.
	unsavedShare = 16
	// Replaced files are released once they exceed this share of the state.
	replacedShare = 32
	// copiesOfPage is the number of copies of a private page: in the page store, the live memory and that for queries.
	copiesOfPage = 3
)

type action int

const (
	nothing   action = iota
	mapNewest        // map the newest checkpoint
	mapNewCheckpoint
	unmap // copy the mapped pages to memory
)

// state is the result of a poll.
type state struct {
	// Footprint counts all memories as large.
	fsm.Footprint
	// isWanted is set if the state has a large memory, and the cluster enough voters.
	isWanted bool
	// isDiskTight is set if the disk has no room for an optional checkpoint.
	isDiskTight bool
}

// policy decides when a replica maps its state. It counts time in polls.
type policy struct {
	// memory is what the replica may use, in bytes, or 0 if that is unknown.
	memory uint64
	// quiet counts the quiet polls since the last burst or mapping, and wait is how many a mapping needs. Each mapping
	// doubles that, since the next burst may undo it. A long rest resets it.
	quiet, wait int
	// skip counts down the polls after a failure.
	skip int
	// failure is the last action if it has failed, and otherwise nothing.
	failure action
}

func newPolicy(memory uint64) policy { return policy{memory: memory, wait: pollsPerQuiet} }

// next returns what to do after a poll. Unless that is nothing, the caller must call done.
func (p *policy) next(s state) action {
	p.quiet++
	if s.Changed > quietBytes {
		p.quiet = 0
	}
	if p.quiet >= 4*p.wait {
		p.wait = pollsPerQuiet
	}
	if p.skip > 0 {
		p.skip--
		return nothing
	}

	release := p.release(s)
	isDue := s.isWanted && p.quiet >= p.wait && s.Private > s.Large/privateShare
	if !isDue {
		return release
	}

	p.quiet = 0
	p.wait = min(2*p.wait, maxPolls)
	switch {
	case p.failure == mapNewCheckpoint && release != nothing: // the replaced files may hold the space that it lacked
		return release
	case p.failure == mapNewest, s.Unsaved > s.Private/unsavedShare:
		return mapNewCheckpoint
	}
	return mapNewest
}

// release returns the action that frees the mapped files which checkpoints have replaced, or nothing. They are those of
// one checkpoint, so they do not grow while they wait.
func (p *policy) release(s state) action {
	if s.Replaced <= s.Large/replacedShare {
		return nothing
	}

	// A load that rewrites most pages would replace the next files too, and fault on every page again.
	rewritesMost := p.quiet == 0 && s.Private >= s.Large/2
	// Both states together then need about as much memory as the state does without a mapping.
	isCheap := s.Private+s.Unsaved <= s.Large+s.Large/unsavedShare
	hasRoomFor := func(copied uint64) bool { return p.memory == 0 || copiesOfPage*(s.Private+copied) <= p.memory }

	wantsUnmap := !s.isWanted || (rewritesMost && s.isDiskTight)
	switch {
	case wantsUnmap && hasRoomFor(s.Large):
		return unmap
	case isCheap && !rewritesMost:
		return mapNewest
	case s.isDiskTight && (isCheap || hasRoomFor(s.Unsaved)):
		return mapNewest
	}
	return nothing
}

// done records the outcome of an action. A failure postpones the next one.
func (p *policy) done(a action, succeeded bool) {
	if succeeded {
		p.failure = nothing
		return
	}

	p.failure = a
	p.quiet = 0
	p.skip = p.wait
	p.wait = min(2*p.wait, maxPolls)
}
