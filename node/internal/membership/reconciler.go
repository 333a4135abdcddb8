package membership

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/node/internal/raftconfig"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// reconciler carries out membership changes on the leader, in the steps that package raftconfig selects. It holds no
// state that the next leader needs. On a replica that has had no leader for a while, it polls the other members for a
// newer configuration.
type reconciler struct {
	m *Manager
	// requests are run by the loop, one at a time.
	requests chan func()
	ctx      context.Context
	cancel   context.CancelFunc
	loop     sync.WaitGroup
	// waits holds a string: the reason why the current change is blocked.
	waits atomic.Value
	// goal is the commit index at the loop's previous pass. A joining member that has reached it counts as caught up.
	// Only the loop uses it.
	goal uint64
}

// reconcileRate is how many times per election timeout a blocked change is retried.
const reconcileRate = 5

func newReconciler(m *Manager) *reconciler {
	rc := &reconciler{m: m, requests: make(chan func())}
	rc.ctx, rc.cancel = context.WithCancel(context.Background())
	rc.waits.Store("")
	return rc
}

func (rc *reconciler) start() {
	if rc.m.view.network != nil {
		rc.loop.Go(rc.run)
	}
}

// close stops the reconciler and waits for it. Call it before Raft shuts down, since Raft's futures may never complete
// afterwards.
func (rc *reconciler) close(ctx context.Context) error {
	rc.cancel()
	return ctxwait.Group(ctx, &rc.loop, "a change of members")
}

func (rc *reconciler) run() {
	for pause := rc.m.cfg.ElectionTimeout; ; pause = rc.reconcile() {
		select {
		case request := <-rc.requests:
			request()
		case <-time.After(pause):
		case <-rc.ctx.Done():
			return
		}
	}
}

// reconcile takes the next step, if any, and returns the delay until the next pass.
func (rc *reconciler) reconcile() time.Duration {
	election, view := rc.m.cfg.ElectionTimeout, rc.m.view
	_, busy := view.book.Roster().Changing()
	if !busy || rc.m.raft.State() != raft.Leader {
		rc.goal = 0
		rc.waits.Store("")
		if view.sinceLeader() >= surveyAfter*election {
			view.survey(rc.ctx)
		}
		return election
	}
	goal := rc.goal
	if rc.goal = rc.m.raft.CommitIndex(); goal == 0 {
		goal = rc.goal
	}
	survey := view.survey(rc.ctx)
	survey.Goal = goal
	step, err := survey.Next()
	if err == nil {
		err = rc.apply(step, survey.Index)
	}
	if err != nil {
		rc.waits.Store(err.Error())
		return election / reconcileRate
	}
	rc.waits.Store("")
	if step.Op == raftconfig.HandOn {
		return 2 * election // Raft abandons a transfer after one timeout
	}
	return 0
}

// apply executes one step of a membership change. index is the log index of the configuration that the step is based
// on; Raft refuses the change if there is a newer one.
func (rc *reconciler) apply(step raftconfig.Step, index uint64) error {
	r, id, address, wait := rc.m.raft, raft.ServerID(step.Member.ID), step.Member.Address(), rc.m.cfg.ElectionTimeout
	switch step.Op {
	case raftconfig.HandOn:
		rc.m.cfg.Logger.Info("transferring leadership before this replica is removed or demoted", "to", step.Member.ID)
		r.LeadershipTransferToServer(id, address) // the future may never complete; the next pass sees the result
	case raftconfig.TakeVote:
		return r.DemoteVoter(id, index, wait).Error()
	case raftconfig.Drop:
		return rc.drop(step.Member.ID, index)
	case raftconfig.Store:
		if step.Member.Voter {
			return r.AddVoter(id, address, index, wait).Error()
		}
		return r.AddNonvoter(id, address, index, wait).Error()
	}
	return nil
}

// drop removes a member from the Raft configuration, and then tells the member. If that message is lost, the member
// finds out when it polls its peers.
func (rc *reconciler) drop(id string, index uint64) error {
	view := rc.m.view
	was := view.book.Place(id)
	if err := rc.m.raft.RemoveServer(raft.ServerID(id), index, rc.m.cfg.ElectionTimeout).Error(); err != nil {
		return err
	}
	view.book.Recall(id, was)
	view.asking.Go(func() { _, _ = view.swap(id) })
	return nil
}

// request starts a membership change on the reconciler's goroutine, and waits until the log entry that records the
// requested change (raftconfig.Intent) is committed.
func (rc *reconciler) request(ctx context.Context, r raftconfig.Request) error {
	if rc.m.view.network == nil {
		return conflict(errors.New("members cannot change on this node's network"))
	}
	done := make(chan error, 1)
	select {
	case rc.requests <- func() { done <- rc.begin(r) }:
	case <-rc.ctx.Done():
		return wire.Refused(wire.ErrStopping)
	case <-ctx.Done():
		return wire.Refused(context.Cause(ctx))
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return wire.Unknown(context.Cause(ctx))
	}
}

func (rc *reconciler) begin(r raftconfig.Request) error {
	survey := rc.m.view.survey(rc.ctx)
	if rc.ctx.Err() != nil {
		return wire.Refused(wire.ErrStopping)
	}
	survey.Goal = rc.m.raft.CommitIndex()
	m, err := survey.Begin(r)
	if err != nil {
		return conflict(err)
	}
	if now, _ := survey.Find(m.ID); now == m {
		return nil
	}
	if err := rc.apply(raftconfig.Step{Op: raftconfig.Store, Member: m}, survey.Index); err != nil {
		return wire.Classify(err)
	}
	rc.waits.Store("")
	return nil
}

// conflict wraps err as a refusal with HTTP status 409, for a membership change that the cluster's current state does
// not allow.
func conflict(err error) error {
	return &wire.StatusError{Code: http.StatusConflict, Err: wire.Refused(err)}
}
