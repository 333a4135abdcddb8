package fsmtest

import (
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

// variant is one of the ways in which raft may deliver the same entries to a machine.
type variant struct {
	single     bool          // use Apply even if there is an ApplyBatch, as raft.RecoverCluster does
	batch      int           // the maximum number of entries per batch
	shift      time.Duration // added to each entry's AppendedAt
	reuse      bool          // overwrite an entry's bytes once it is applied
	settle     time.Duration // delay before the machine is inspected
	sleep      time.Duration // pause after each batch
	smallReads bool          // a snapshot is read one byte at a time
	atCut      func(*replica, *host, script) *replica
}

// runScript runs the script on a new state machine under the variant how, and returns the results.
func (rn *runner) runScript(s script, how variant) *outcome {
	h := rn.newHost()
	defer h.close()
	r := rn.replica(h, how, len(s.entries))
	r.feed(s.entries, 0, s.cut)
	if how.atCut != nil && rn.canSnapshot(s.entries[:s.cut]) {
		r = how.atCut(r, h, s)
	}
	sleepInSteps(how.settle)
	r.outcome.cut = r.captureState()
	r.feed(s.entries, s.cut, len(s.entries))
	sleepInSteps(how.settle)
	r.outcome.end = r.captureState()
	if rn.canSnapshot(s.entries) {
		r.outcome.finalSnapshot = r.save()
	}
	return r.outcome
}

// sleepInSteps sleeps for d in several steps. If the process stalls during a single sleep, the caller could wake before
// the machine's own goroutines have run.
func sleepInSteps(d time.Duration) {
	const steps = 3
	for range steps {
		time.Sleep(d / steps)
	}
}

// newSuccessor returns a replica with a new, empty state machine that records into the same outcome as r.
func (r *replica) newSuccessor(h *host) *replica {
	next := &replica{runner: r.runner, variant: r.variant, outcome: r.outcome}
	r.callFSM("New", -1, func() error { next.fsm = r.runner.machine(h); return nil })
	return next
}

// restored is a variant.atCut function. It takes a snapshot of r and restores it into a new machine, which applies the
// rest of the script.
func restored(r *replica, h *host, _ script) *replica {
	saved := r.save()
	next := r.newSuccessor(h)
	next.restore(saved)
	return next
}

// overwritten is like restored, but the new machine applies other commands before it restores the snapshot.
func overwritten(r *replica, h *host, s script) *replica {
	saved := r.save()
	next := r.newSuccessor(h)
	if r.outcome.failure != nil { // there is no new machine
		return next
	}

	next.outcome = &outcome{answers: make([]*image.Image, len(s.other))}
	next.feed(s.other, 0, len(s.other))
	next.outcome = r.outcome
	next.restore(saved)
	return next
}

// afterFailedSnapshots is a variant.atCut function. It has r's machine take snapshots whose writes fail, and one that
// is released unwritten. The same machine then applies the rest of the script.
func afterFailedSnapshots(r *replica, _ *host, _ script) *replica {
	size := len(r.save())
	for _, room := range []int{0, size / 2, size - 1} {
		if room < 0 || room >= size {
			continue
		}
		s := &sink{capacity: room}
		r.snapshot(func(snapshot raft.FSMSnapshot) error {
			if err := persist(snapshot, s); err == errLost {
				return err
			}
			return nil
		})
	}
	r.snapshot(func(raft.FSMSnapshot) error { return nil }) // raft may release a snapshot that it never wrote
	return r
}

// restoredConcurrently is like restored, but r's machine applies more entries between Snapshot and Persist, and while
// Persist runs.
func restoredConcurrently(r *replica, h *host, s script) *replica {
	saved, applying := &sink{capacity: -1}, newApplier(r, s)
	r.snapshot(func(snapshot raft.FSMSnapshot) error {
		applying.start()
		saved.onWrite = applying.applyNext
		return persist(snapshot, saved)
	})
	if failure := applying.end(); r.outcome.failure == nil {
		r.outcome.failure = failure
	}
	next := r.newSuccessor(h)
	next.restore(saved.data)
	return next
}
