package fsmcheck

import (
	"math/rand/v2"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/schedule"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/walk"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

type (
	entry  = protocol.Entry
	script = check.Script
)

// job is a log to judge, or the work of a source that has no single log.
type job struct {
	source schedule.Source
	// number counts from 0 the jobs of its source. Given and mixed logs share one count.
	number int
	name   string
	kind   check.Logs
	// clock is the machine's first time. scripts have the same entries, and other places for the snapshot.
	clock   time.Time
	scripts []script

	// isSaved is set for the log of a violation, and problem and fault are those of its Log.
	isSaved bool
	problem fsmlog.Problem
	fault   *check.Fault
	// proposal is set, with the clock and the scripts, once walks have found a generated log.
	proposal walk.Proposal

	// depth says which checks the log has met, and dropped has the entries that it has lost by panics.
	depth   walk.Depth
	dropped []droppedEntry
	// avoidsIndexZero is set if a log without room for a first configuration gets none.
	avoidsIndexZero bool
	// sharesProcess is set if the machines of large states cannot be compared across processes.
	sharesProcess bool
}

// droppedEntry is an entry that was taken out of a log because it panics. Its blocks have met no check.
type droppedEntry struct {
	entry
	kinds []int
}

func (j job) isGenerated() bool { return j.source == schedule.Generated }

// nextGivenOrMix returns the number of the next given or mixed log, and the random numbers for making its job. The caller
// holds the lock.
func (s *search) nextGivenOrMix() (number int, random *rand.Rand) {
	number = s.schedule.JobsBegun(schedule.Given, schedule.Mixed)
	return number, rand.New(rand.NewPCG(s.options.Seed, uint64(number)))
}

// runRandom returns the random numbers for running a job, which differ from those of nextRecorded.
func (j job) runRandom(seed uint64) *rand.Rand {
	return rand.New(rand.NewPCG(seed, ^uint64(j.number)))
}
