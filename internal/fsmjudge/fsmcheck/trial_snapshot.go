package fsmcheck

import (
	"cmp"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/internal/goprogram/accept"
)

// These trials end a snapshot in the rarer ways that hashicorp/raft may.

// manyDrops is above the size of a usual pool of buffers, and keeps a run within maxSnapshots.
const manyDrops = 20

// manyDropsTrial is like failedSnapshotTrial, for a machine that can spare some of whatever Release should give back.
var manyDropsTrial = &trial{
	check:   withOther(failedSnapshotCheck, variant{atCut: afterManyDrops}),
	problem: Snapshots, acceptedAs: accept.Snapshot, headline: failedSnapshotTrial.headline,
	memory: memoryWarns, sameAs: failedSnapshotTrial.sameAs, otherSettings: failedSnapshotTrial.otherSettings,
}

func afterManyDrops(r *replica, _ *host, _ script) *replica {
	for range manyDrops {
		r.snapshot(func(raft.FSMSnapshot) error { return nil })
	}
	return r
}

// afterManySnapshots is like afterManyDrops, but all are written.
func afterManySnapshots(r *replica, _ *host, _ script) *replica {
	for range manyDrops {
		r.save()
	}
	return r
}

// failedCloseTrial only warns if Persist drops the error: raft's documentation does not ask for it, and raft's own mock
// drops it.
var failedCloseTrial = &trial{
	check: &check{name: "failed Close", other: variant{atCut: afterFailedClose}, snapshots: true,
		sides: failedSnapshotCheck.sides, reason: failedSnapshotCheck.reason},
	problem: Snapshots, acceptedAs: accept.Snapshot, headline: failedSnapshotTrial.headline, memory: memoryWarns,
	sameAs: failedSnapshotTrial.sameAs, otherSettings: failedSnapshotTrial.otherSettings,
}

// closeMethod is the method of the failure for that error.
const closeMethod = "Close"

func afterFailedClose(r *replica, _ *host, _ script) *replica {
	var isLost bool
	r.snapshot(func(snapshot raft.FSMSnapshot) error {
		isLost = persist(snapshot, &sink{capacity: -1, failsAtClose: true}) == errLost
		return nil
	})

	if isLost {
		r.callFSM(closeMethod, -1, func() error {
			return errors.New("Persist returned nil, so raft drops the log behind a snapshot that does not exist")
		})
	}
	return r
}

// installTrial lets the leader's snapshot arrive while a follower writes its own. Nothing orders the two in raft. A
// machine may note that its own has failed, so a field that no snapshot holds only warns.
var installTrial = &trial{
	check: &check{name: "install", base: restoreCheck.other, other: variant{atCut: overwrittenMeanwhile}, snapshots: true,
		sides:  [2]string{"in a new instance", "in that one"},
		reason: "Raft may call Restore while an earlier snapshot is open. Its Persist and Release must leave the new state."},
	problem: Snapshots, acceptedAs: accept.Restore, memory: memoryWarnsUnlessSaved,
	sameAs:   []*check{restoreCheck, overwriteCheck},
	headline: "Restore between Snapshot and Release does not bring the machine to the restored state",
}

// overwrittenMeanwhile is like overwritten, but the machine that lags has an open snapshot.
func overwrittenMeanwhile(r *replica, h *host, s script) *replica {
	saved := r.save()
	next := r.laggingSuccessor(h, s)

	// Restore may wait for Release, so it has a goroutine, and Release follows even if Persist panics.
	persister := &replica{outcome: &outcome{}}
	restorer := &replica{runner: r.runner, fsm: next.fsm, outcome: &outcome{}}
	var restored chan struct{}
	next.snapshot(func(snapshot raft.FSMSnapshot) error {
		restored = make(chan struct{})
		go func() {
			defer close(restored)
			restorer.restore(saved)
		}()
		select {
		case <-restored:
		case <-time.After(r.runner.applyTimeout()):
			r.runner.noteBlockedApply()
		}

		persister.callFSM("Persist", -1, func() error {
			_ = persist(snapshot, &sink{capacity: -1}) // it is out of date, so it may fail
			return nil
		})
		return nil
	})
	if restored == nil {
		return next
	}

	// After an error, the leader sends its snapshot again.
	<-restored
	next.outcome.failure = cmp.Or(persister.outcome.failure, next.outcome.failure)
	if f := restorer.outcome.failure; f != nil && f.isError() {
		next.restore(saved)
	} else if f != nil && next.outcome.failure == nil {
		next.outcome.failure = f
	}
	return next
}
