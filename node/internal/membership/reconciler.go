package membership

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/node/internal/ctxwait"
	"github.com/lockstep-raft/lockstep/node/internal/roster"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/node/link"
)

// reconciler changes the members while its replica leads, as package roster decides. It remembers nothing that the next leader needs. While the replica hears
// no leader, the steward asks the other members why.
type reconciler struct {
	m *Manager
	// requests are run by the loop, one at a time.
	requests chan func()
	ctx      context.Context
	cancel   context.CancelFunc
	loop     sync.WaitGroup
	// waits is the string that says what the change under way waits for.
	waits atomic.Value
	// goal is the commit index at the last look. The loop owns it.
	goal uint64
}

// reconcileRate is how often in an election time-out a leader looks at a change that waits.
const reconcileRate = 5

func newReconciler(m *Manager) *reconciler {
	s := &reconciler{m: m, requests: make(chan func())}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.waits.Store("")
	return s
}

func (s *reconciler) start() {
	if s.m.view.network != nil {
		s.loop.Go(s.run)
	}
}

// close must be called while raft runs, which answers nothing after its shutdown.
func (s *reconciler) close(ctx context.Context) error {
	s.cancel()
	return ctxwait.Group(ctx, &s.loop, "a change of members")
}

func (s *reconciler) run() {
	for pause := s.m.cfg.ElectionTimeout; ; pause = s.reconcile() {
		select {
		case request := <-s.requests:
			request()
		case <-time.After(pause):
		case <-s.ctx.Done():
			return
		}
	}
}

// reconcile does what is due, and says when to look again.
func (s *reconciler) reconcile() time.Duration {
	election, standings := s.m.cfg.ElectionTimeout, s.m.view
	_, busy := standings.book.Roster().Changing()
	if !busy || s.m.raft.State() != raft.Leader {
		s.goal = 0
		s.waits.Store("")
		if standings.sinceLeader() >= surveyAfter*election {
			standings.survey(s.ctx)
		}
		return election
	}
	goal := s.goal
	if s.goal = s.m.raft.CommitIndex(); goal == 0 {
		goal = s.goal
	}
	survey := standings.survey(s.ctx)
	survey.Goal = goal
	step, err := survey.Next()
	if err == nil {
		err = s.apply(step, survey.Index)
	}
	if err != nil {
		s.waits.Store(err.Error())
		return election / reconcileRate
	}
	s.waits.Store("")
	if step.Op == roster.HandOn {
		return 2 * election // raft gives it up after one
	}
	return 0
}

// apply takes a step, unless the log has a newer roster than the one at an index.
func (s *reconciler) apply(step roster.Step, index uint64) error {
	r, id, address, wait := s.m.raft, raft.ServerID(step.Member.ID), step.Member.Address(), s.m.cfg.ElectionTimeout
	switch step.Op {
	case roster.HandOn:
		s.m.cfg.Logger.Info("hands leadership on before it is taken out", "to", step.Member.ID)
		r.LeadershipTransferToServer(id, address) // its future may never end; the next look shows what came of it
	case roster.TakeVote:
		return r.DemoteVoter(id, index, wait).Error()
	case roster.Drop:
		return s.drop(step.Member.ID, index)
	case roster.Store:
		if step.Member.Voter {
			return r.AddVoter(id, address, index, wait).Error()
		}
		return r.AddNonvoter(id, address, index, wait).Error()
	}
	return nil
}

// drop removes a member and tells it so. If it does not hear that, it asks later.
func (s *reconciler) drop(id string, index uint64) error {
	standings := s.m.view
	was := standings.book.Place(id)
	if err := s.m.raft.RemoveServer(raft.ServerID(id), index, s.m.cfg.ElectionTimeout).Error(); err != nil {
		return err
	}
	standings.book.Recall(id, was)
	standings.asking.Go(func() { _, _ = standings.swap(id) })
	return nil
}

// request has the loop begin a change.
func (s *reconciler) request(ctx context.Context, r roster.Request) error {
	if s.m.view.network == nil {
		return conflict(errors.New("members cannot change on this node's network"))
	}
	done := make(chan error, 1)
	select {
	case s.requests <- func() { done <- s.begin(r) }:
	case <-s.ctx.Done():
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

func (s *reconciler) begin(r roster.Request) error {
	survey := s.m.view.survey(s.ctx)
	if s.ctx.Err() != nil {
		return wire.Refused(wire.ErrStopping)
	}
	for _, id := range survey.Names() {
		if leaves := r.Action == roster.Remove && r.ID == id; errors.Is(survey.Silent[id], link.ErrNoNotes) && !leaves {
			return conflict(fmt.Errorf("upgrade %s first: %w", id, link.ErrNoNotes))
		}
	}
	survey.Goal = s.m.raft.CommitIndex()
	m, err := survey.Begin(r)
	if err != nil {
		return conflict(err)
	}
	if now, _ := survey.Find(m.ID); now == m {
		return nil
	}
	if err := s.apply(roster.Step{Op: roster.Store, Member: m}, survey.Index); err != nil {
		return wire.Classify(err)
	}
	s.waits.Store("")
	return nil
}

// conflict refuses a change that the cluster is not in a state for.
func conflict(err error) error {
	return &wire.StatusError{Code: http.StatusConflict, Err: wire.Refused(err)}
}
