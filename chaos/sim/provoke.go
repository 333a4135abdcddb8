package sim

import (
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/plan"
)

// Whether a checkpoint falls due while a fault waits for one depends on the schedule: one slow election can stop the
// rounds for all that time. So late in the wait, the replicas are asked for a checkpoint. The other moments are not
// provoked, because only a further fault could cause them, and the plan would then have another Budget.

// provokeTries is the number of times that a replica is asked, in case it is down or has nothing to write at first.
const provokeTries = 8

// checkpointsNeeded returns the number of its own checkpoints that a replica must begin for the active fault f to have
// an effect.
func checkpointsNeeded(f *plan.Fault) uint64 {
	switch {
	case f.When != "": // it is aimed at the work that follows its moment
		return 0
	case f.Kind == plan.CrashIn && (f.Variant() == plan.InPublish || f.Variant() == plan.InCompact):
		return uint64(f.After) + 1
	case f.Kind == plan.DiskError && f.Op == plan.OpCheckpoint:
		return 1
	}
	return 0
}

// provokeMoment makes a checkpoint begin on some replica before it is too late for the waiting fault.
func (s *faultScheduler) provokeMoment(number int) {
	f := &s.plan.Faults[number-1]
	if f.When != plan.AtCheckpoint {
		return
	}

	// The first replica to be asked usually becomes the subject, so the seed chooses it.
	var order []*member
	for i := range s.members {
		order = append(order, s.members[(s.plan.Seed+uint64(number+i))%uint64(len(s.members))])
	}
	s.provoke(number, order, 1)
}

// provokeEffect makes the targets of a fault that has just begun write the checkpoints that it needs.
func (s *faultScheduler) provokeEffect(f injection) {
	needed := checkpointsNeeded(f.Fault)
	if needed == 0 {
		return
	}

	var targets []*member
	for _, n := range f.nodes {
		targets = append(targets, s.members[n-1])
	}
	s.provoke(f.number, targets, needed)
}

// provoke asks the replicas for checkpoints in the last quarter of a fault's time, until each has begun the needed
// number from now on, or until stopProvoking.
func (s *faultScheduler) provoke(number int, replicas []*member, needed uint64) {
	f := &s.plan.Faults[number-1]
	usable := max(f.End()-time.Since(s.start)-f.Lag-s.plan.Cluster.CheckpointDelay, 0)
	stop := make(chan struct{})
	s.provoking[number] = stop

	var requests []*checkpointRequest
	for _, m := range replicas {
		requests = append(requests, &checkpointRequest{m: m, goal: m.checkpointsBegun.Load() + needed})
	}

	go func() {
		pause := usable * 3 / 4
		for range provokeTries {
			if !ground.Sleep(pause, stop) {
				return
			}
			for _, r := range requests {
				r.send()
			}
			pause = usable / 4 / provokeTries
		}
	}()
}

// stopProvoking ends the requests for a fault's checkpoints, if there are any.
func (s *faultScheduler) stopProvoking(number int) {
	if stop := s.provoking[number]; stop != nil {
		close(stop)
		delete(s.provoking, number)
	}
}

// checkpointRequest asks a replica for checkpoints until member.checkpointsBegun has reached goal.
type checkpointRequest struct {
	m       *member
	goal    uint64
	pending atomic.Bool
}

// send does not wait for the replica, which another fault may block.
func (r *checkpointRequest) send() {
	running := r.m.raft()
	missing := r.m.checkpointsBegun.Load() < r.goal
	if running == nil || !missing || r.pending.Swap(true) {
		return
	}

	go func() {
		defer r.pending.Store(false)
		_ = running.Snapshot().Error() // the fault is meant to make it fail
	}()
}
