package node

import (
	"context"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/periodic"
)

// startPeriodic starts the calls of periodic methods, if they are on. Raft, the batcher and the reader must exist.
func (r *replica) startPeriodic() (stop func()) {
	if !r.cfg.Periodic {
		return func() {}
	}
	return periodic.Start(periodic.Config{Term: r.leaderTerm, Confirm: r.confirmState, Canisters: r.canisters,
		Submit: r.batcher.Submit, Logger: r.logger})
}

// leaderTerm returns the term in which this replica leads, or 0.
func (r *replica) leaderTerm() uint64 {
	if r.fence.Err() != nil || r.raft.State() != raft.Leader {
		return 0
	}
	return r.raft.CurrentTerm()
}

// canisters describes the newest state. It returns nil once the machine is closed.
func (r *replica) canisters() []*fsm.CanisterInfo {
	view, err := r.machine.View(context.Background(), fsm.NewestRound)
	if err != nil {
		return nil
	}
	defer view.Release() // an error would recur at the machine's own next release
	return view.Canisters()
}
