package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/node/internal/roster"
	"github.com/lockstep-raft/lockstep/node/link"
)

// steward changes the members while its replica leads, as package roster decides. It remembers nothing that the next leader needs. While the replica hears
// no leader, the steward asks the other members why.
type steward struct {
	m *manager
	// requests are run by the loop, one at a time.
	requests chan func()
	life     context.Context
	end      context.CancelFunc
	loop     sync.WaitGroup
	// waits is the string that says what the change under way waits for.
	waits atomic.Value
	// goal is the commit index at the last look. The loop owns it.
	goal uint64
}

// stewardLooks is how often in an election time-out a leader looks at a change that waits.
const stewardLooks = 5

func newSteward(m *manager) *steward {
	s := &steward{m: m, requests: make(chan func())}
	s.life, s.end = context.WithCancel(context.Background())
	s.waits.Store("")
	return s
}

func (s *steward) start() {
	if s.m.standings.network != nil {
		s.loop.Go(s.run)
	}
}

// close must be called while raft runs, which answers nothing after its shutdown.
func (s *steward) close(ctx context.Context) error {
	s.end()
	return waitGroup(ctx, &s.loop, "a change of members")
}

func (s *steward) run() {
	for pause := s.m.cfg.ElectionTimeout; ; pause = s.look() {
		select {
		case request := <-s.requests:
			request()
		case <-time.After(pause):
		case <-s.life.Done():
			return
		}
	}
}

// look does what is due, and says when to look again.
func (s *steward) look() time.Duration {
	election, standings := s.m.cfg.ElectionTimeout, s.m.standings
	_, busy := standings.book.Roster().Changing()
	if !busy || s.m.raft.State() != raft.Leader {
		s.goal = 0
		s.waits.Store("")
		if standings.unled() >= unledAfter*election {
			standings.survey(s.life)
		}
		return election
	}
	goal := s.goal
	if s.goal = s.m.raft.CommitIndex(); goal == 0 {
		goal = s.goal
	}
	survey := standings.survey(s.life)
	survey.Goal = goal
	step, err := survey.Next()
	if err == nil {
		err = s.take(step, survey.Index)
	}
	if err != nil {
		s.waits.Store(err.Error())
		return election / stewardLooks
	}
	s.waits.Store("")
	if step.Op == roster.HandOn {
		return 2 * election // raft gives it up after one
	}
	return 0
}

// take takes a step, unless the log has a newer roster than the one at an index.
func (s *steward) take(step roster.Step, index uint64) error {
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
func (s *steward) drop(id string, index uint64) error {
	standings := s.m.standings
	was := standings.book.Place(id)
	if err := s.m.raft.RemoveServer(raft.ServerID(id), index, s.m.cfg.ElectionTimeout).Error(); err != nil {
		return err
	}
	standings.book.Recall(id, was)
	standings.asking.Go(func() { _, _ = standings.swap(id) })
	return nil
}

// request has the loop begin a change.
func (s *steward) request(ctx context.Context, r roster.Request) error {
	if s.m.standings.network == nil {
		return conflict(errors.New("members cannot change on this node's network"))
	}
	done := make(chan error, 1)
	select {
	case s.requests <- func() { done <- s.begin(r) }:
	case <-s.life.Done():
		return refused(errStopping)
	case <-ctx.Done():
		return refused(context.Cause(ctx))
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return unknown(context.Cause(ctx))
	}
}

func (s *steward) begin(r roster.Request) error {
	survey := s.m.standings.survey(s.life)
	if s.life.Err() != nil {
		return refused(errStopping)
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
	if err := s.take(roster.Step{Op: roster.Store, Member: m}, survey.Index); err != nil {
		return classify(err)
	}
	s.waits.Store("")
	return nil
}

// conflict refuses a change that the cluster is not in a state for.
func conflict(err error) error { return &errBody{http.StatusConflict, refused(err)} }
