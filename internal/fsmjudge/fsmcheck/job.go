package fsmcheck

import (
	"math/rand/v2"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/check"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmlog"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/walk"
)

type (
	entry  = protocol.Entry
	script = check.Script
)

// job is a log to judge.
type job struct {
	// number counts from 0 the generated logs of a search, or else the given and mixed ones.
	number  int
	name    string
	isGiven bool
	kind    check.Logs
	// generates is set if the runner finds the log by walks. It then sets the proposal, the clock and the scripts.
	generates bool
	proposal  walk.Proposal
	// depth is that of the checks that the log has met, and dropped has the entries that it has lost by panics.
	depth   walk.Depth
	dropped []dropped
	// avoidsIndexZero is set if a log without room for a first configuration gets none.
	avoidsIndexZero bool
	// sharesProcess is set if the machines of large states cannot be compared across processes.
	sharesProcess bool
	// isSaved is set for the log of a violation.
	isSaved bool
	// injectsFaults is set for a job of kills and failing writes. fault is Log.Fault.
	injectsFaults bool
	fault         *check.Fault
	// seeds is set, in place of scripts, for the job that grows large states.
	seeds []seed
	clock time.Time
	// scripts have the same entries, and other places for the snapshot.
	scripts []script
}

// givenJob returns the job for a recorded or saved log.
func givenJob(log fsmlog.Log, random *rand.Rand) job {
	entries := fsmlog.EntriesOf(log)
	j := job{name: log.Name, isGiven: true, clock: log.Clock, isSaved: log.Places != nil, fault: log.Fault}
	if p := log.Places; p != nil {
		j.scripts = append(j.scripts, fsmlog.Placed(entries, *p))
	}

	// A test usually ends in the state that it is about. A snapshot in the middle leaves entries for Persist to overlap.
	j.scripts = append(j.scripts, fsmlog.SnapshotAt(entries, len(entries), random))
	if len(entries) > 1 {
		j.scripts = append(j.scripts, fsmlog.SnapshotAt(entries, 1+random.IntN(len(entries)-1), random))
	}
	return j
}
