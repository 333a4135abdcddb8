package raftguard

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// verifier is what a linearizable read needs to confirm leadership: some methods of *raft.Raft, and quorumAckedSince,
// which reports whether a majority has acknowledged a request sent after start.
type verifier interface {
	State() raft.RaftState
	CurrentTerm() uint64
	CommitIndex() uint64
	VerifyLeader() raft.Future
	Barrier(timeout time.Duration) raft.Future
	quorumAckedSince(term uint64, start time.Time) bool
}

// readIndexer computes the log index that the state machine must apply before a linearizable read: the commit index
// when the read arrived, once a majority has confirmed the leader (Ongaro §6.4, read index).
type readIndexer struct {
	raft verifier
	log  raft.LogStore
	// poll, if not nil, contacts a majority more cheaply than raft.VerifyLeader.
	poll func(term uint64)
	// commandsOnly reports that configuration entries do not reach the state machine.
	commandsOnly bool

	// mu is held while leadership is confirmed. It guards term, the newest term in which an entry of this leader is
	// known to be committed.
	mu   sync.Mutex
	term uint64
}

func (r *readIndexer) index(ctx context.Context) (uint64, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.raft.State() != raft.Leader {
		return 0, raft.ErrNotLeader
	}
	if err := r.commitInTerm(ctx); err != nil {
		return 0, err
	}
	start, committed := time.Now(), r.raft.CommitIndex()
	if err := r.verify(ctx, start); err != nil {
		return 0, err
	}
	return r.lastFSMIndex(committed)
}

// commitInTerm makes sure that an entry of this leader's term is committed: before that, its commit index may lag
// behind what an earlier leader has committed.
func (r *readIndexer) commitInTerm(ctx context.Context) error {
	term := r.raft.CurrentTerm()
	if term == r.term {
		return nil
	}
	var timeout time.Duration // 0 means no timeout
	if end, set := ctx.Deadline(); set {
		timeout = max(time.Until(end), 1)
	}
	if err := r.raft.Barrier(timeout).Error(); err != nil {
		return err
	}
	r.term = term
	return nil
}

// verify confirms that this replica was the leader of its term at some time after start. raft.VerifyLeader alone is not
// enough, because it also counts responses to requests sent before start. If those responses were delayed, their
// senders may since have elected another leader, which may have committed more. The term is checked last, because this
// replica may itself have voted for another and been re-elected.
func (r *readIndexer) verify(ctx context.Context, start time.Time) error {
	if r.poll != nil {
		r.poll(r.term)
		if r.raft.quorumAckedSince(r.term, start) && r.raft.State() == raft.Leader && r.raft.CurrentTerm() == r.term {
			return nil
		}
	}
	for {
		if err := r.raft.VerifyLeader().Error(); err != nil {
			return err
		}
		followed := r.raft.quorumAckedSince(r.term, start)
		switch {
		case r.raft.CurrentTerm() != r.term:
			return raft.ErrLeadershipLost
		case followed:
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("no majority has answered in time: %w", context.Cause(ctx))
		case <-time.After(time.Millisecond):
		}
	}
}

// lastFSMIndex returns the newest index, up to index, whose entry reaches the state machine. Raft does not pass on its
// internal entries.
func (r *readIndexer) lastFSMIndex(index uint64) (uint64, error) {
	for ; index > 0; index-- {
		var entry raft.Log
		err := r.log.GetLog(index, &entry)
		if errors.Is(err, raft.ErrLogNotFound) {
			// The entry was compacted, so the state machine has applied it already. There is nothing to wait for.
			return 0, nil
		}
		if err != nil {
			return 0, err
		}
		if entry.Type == raft.LogCommand || entry.Type == raft.LogConfiguration && !r.commandsOnly {
			return index, nil
		}
	}
	return 0, nil
}

// takesConfigurations reports whether raft passes configuration entries to a state machine.
func takesConfigurations(machine raft.FSM) bool {
	switch machine.(type) {
	case raft.ConfigurationStore, raft.BatchingFSM:
		return true
	}
	return false
}

// leadership implements verifier with raft and the contact records.
type leadership struct {
	*raft.Raft
	self     raft.ServerID
	contacts *contacts
}

// quorumAckedSince reports whether a majority of the voters, counting this replica, has acknowledged a request that it
// sent as leader of the given term at or after start.
func (l *leadership) quorumAckedSince(term uint64, start time.Time) bool {
	future := l.GetConfiguration()
	if future.Error() != nil {
		return false
	}
	voters, following := 0, 0
	for _, s := range future.Configuration().Servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if s.ID == l.self || l.contacts.ackedSince(s.ID, term, start) {
			following++
		}
	}
	return following > voters/2
}
