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
	// entry is a log entry as the machine gets it.
	entry = protocol.Entry
	// script is a log with the positions at which checks act. The main position is SnapshotAt, where the snapshot is
	// taken.
	script = check.Script
)

// job is one unit of work for a worker of the search. Usually it is one log to judge. A job of faults or of large
// states has no single log.
type job struct {
	source schedule.Source
	// number counts the jobs of the source from 0, and seeds the job's random numbers. Given and mixed logs share one
	// count.
	number int
	// name says where the log comes from, for reports.
	name string
	// kind is 0 for an ordinary log. Other kinds get only some of the checks.
	kind check.Logs
	// clock is the time at which the machine's clock starts.
	clock time.Time
	// scripts all have the same entries, and differ in the position of the snapshot.
	scripts []script

	// isSaved is set for the saved log of a violation.
	isSaved bool
	// problem is the class of that violation, or "".
	problem fsmlog.Problem
	// fault is the kill or failing write that the saved violation needs, or nil.
	fault *check.Fault
	// proposal is set, with the clock and the scripts, once walks have found a generated log.
	proposal walk.Proposal

	// depth says which of the checks have run on the log.
	depth walk.Depth
	// dropped has the entries that were taken out of the log because Apply has failed at them.
	dropped []droppedEntry
	// avoidsIndexZero is set if a log whose first command has the index 1 runs without a first configuration, and not
	// with one at the index 0.
	avoidsIndexZero bool
	// sharesProcess is set if the machines of large states cannot be compared across processes.
	sharesProcess bool
}

// droppedEntry is an entry that was taken out of a log because Apply has failed at it. No check has run its code, so it
// adds no coverage.
type droppedEntry struct {
	entry
	// kinds has the kinds of command whose code has run before the failure.
	kinds []int
}

func (j job) isGenerated() bool { return j.source == schedule.Generated }

// nextGivenOrMix returns the number of the next given or mixed log, and the random numbers for creating its job. The
// caller holds the lock.
func (s *search) nextGivenOrMix() (number int, random *rand.Rand) {
	number = s.schedule.JobsBegun(schedule.Given, schedule.Mixed)
	return number, rand.New(rand.NewPCG(s.options.Seed, uint64(number)))
}

// runRandom returns the random numbers for running a job, which differ from the numbers for creating it.
func (j job) runRandom(seed uint64) *rand.Rand {
	return rand.New(rand.NewPCG(seed, ^uint64(j.number)))
}
