package chaos

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
)

// busyAfter is how long the replicas are waited for to be at one round. After that canisters keep them busy, if all get on.
const busyAfter = 3 * time.Second

// settle waits until every replica has been seen at the newest round, and the history has it too. It does not wait for what cannot come any more.
// If canisters go on making rounds, it is enough that every replica is beyond goal, the newest round when the clients ended.
func (r *run) settle(goal fsm.RoundNumber) bool {
	ctx, release := r.record.busy.UntilInterrupted(r.ctx, r.Stop)
	defer release()
	ctx, cancel := r.record.busy.WithTimeout(ctx, r.patience)
	defer cancel()
	ended := time.Now()
	slow := time.After(time.Second)
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for !r.observer.Settled(ended) || !r.record.reached(uint64(r.observer.Views()[0].Report.Round)) {
		if r.observer.Disagreement() != nil || r.lost() {
			return false
		}
		if time.Since(ended) > busyAfter && leastReported(r.observer.Views()) > goal && r.record.reached(uint64(goal)+1) {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-slow:
			if r.Settling != nil {
				r.Settling()
			}
		case <-tick.C:
		}
	}
	return true
}

// unsettled says where the replicas were when a run gave up waiting for them.
func unsettled(views []ReplicaView) string {
	var each []string
	for _, v := range views {
		text := fmt.Sprintf("%s at round %d", v.Name, v.Reported)
		if !v.Reachable {
			text += " and unreachable"
		}
		each = append(each, text)
	}
	return "the replicas did not settle: " + strings.Join(each, ", ")
}

// awaitCheckpoints lets replicas finish the checkpoints that are due, since those who asked for one every few rounds expect to find
// it, however fast the rounds were.
func (r *run) awaitCheckpoints() {
	ctx, cancel := context.WithTimeout(r.ctx, checkpointWithin)
	defer cancel()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for slices.ContainsFunc(r.observer.Views(), checkpointDue) && !r.lost() {
		select {
		case <-ctx.Done():
			return
		case <-r.Stop: // somebody wants the end now
			return
		case <-tick.C:
		}
	}
}

// checkpointDue reports whether a replica is to take a checkpoint now, or is at it.
func checkpointDue(v ReplicaView) bool {
	now := v.Report
	return now.CheckpointEvery > 0 && now.CheckpointFailure == "" && uint64(now.Round) >= uint64(now.Checkpoint)+now.CheckpointEvery
}
