package fsmprogram

import (
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

// Generator generates the commands of one log after another, and learns from their effects. One goroutine uses it.
type Generator interface {
	// Begin starts a log on a new machine.
	Begin(seed uint64)
	// Next returns the command for an entry with the given time, unless it has none.
	Next(now time.Time) (data []byte, ok bool)
	// Observe gets each command of the log, recorded or generated, once it has been applied.
	Observe(fsmlog.Entry, Observation)
	// Position returns the generator's knowledge of the current log. After Begin, Resume stands for observing those
	// commands again.
	Position() any
	Resume(position any)
	// Renewed returns a generator with these examples, which has learned only which kinds to avoid. It knows no
	// earlier Position.
	Renewed(recorded []fsmlog.Log) Generator
}

// Observation is what a command has done.
type Observation struct {
	Effect Effect
	// Reply may be nil.
	Reply *image.Image
	// Depth is the number of blocks that the command has run. MetError is set if one of them handles an error, which a
	// reply may hide.
	Depth    int
	MetError bool
}

// Effect says how the application of a command has ended.
type Effect int

const (
	Succeeded Effect = iota
	Rejected
	Panicked
	// Crashed means that the process has ended.
	Crashed
	Hung
	// Denied means that the sandbox has denied an action.
	Denied
)
