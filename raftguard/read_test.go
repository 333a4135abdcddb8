package raftguard

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// fakeLeader is a leader whose commit index moves to that of its term only with a barrier.
type fakeLeader struct {
	state          raft.RaftState
	term           uint64
	commit, behind uint64 // behind is the commit index before the first barrier
	barriers       int
	proofs         int
	proof, barrier error
	// old is how many proofs rest on what was sent before the read.
	old int
	// again is by how many terms it is elected again during a proof.
	again uint64
}

func (f *fakeLeader) State() raft.RaftState { return f.state }
func (f *fakeLeader) CurrentTerm() uint64   { return f.term }
func (f *fakeLeader) CommitIndex() uint64 {
	if f.barriers == 0 {
		return f.behind
	}
	return f.commit
}
func (f *fakeLeader) VerifyLeader() raft.Future {
	f.proofs++
	return done{f.proof}
}
func (f *fakeLeader) Barrier(time.Duration) raft.Future {
	f.barriers++
	return done{f.barrier}
}

func (f *fakeLeader) quorumAckedSince(uint64, time.Time) bool {
	f.term += f.again
	return f.proofs > f.old
}

type done struct{ err error }

func (d done) Error() error { return d.err }

func TestReadIndex(t *testing.T) {
	log := raft.NewInmemStore()
	for i, kind := range []raft.LogType{raft.LogConfiguration, raft.LogNoop, raft.LogCommand, raft.LogCommand, raft.LogNoop, raft.LogBarrier} {
		if err := log.StoreLog(&raft.Log{Index: uint64(i + 1), Type: kind}); err != nil {
			t.Fatal(err)
		}
	}
	for name, tc := range map[string]struct {
		leader fakeLeader
		want   uint64
		err    error
	}{
		// The machine never sees entries 5 and 6, so waiting for them would never end.
		"newest that reaches the machine":       {leader: fakeLeader{state: raft.Leader, term: 2, commit: 6, behind: 6}, want: 4},
		"an entry of the own term is committed": {leader: fakeLeader{state: raft.Leader, term: 2, commit: 4, behind: 1}, want: 4},
		"proved by answers to older requests":   {leader: fakeLeader{state: raft.Leader, term: 2, commit: 4, behind: 4, old: 3}, want: 4},
		"only configuration":                    {leader: fakeLeader{state: raft.Leader, term: 2, commit: 2, behind: 2}, want: 1},
		"compacted":                             {leader: fakeLeader{state: raft.Leader, term: 2, commit: 9, behind: 9}, want: 0},
		"elected again meanwhile":               {leader: fakeLeader{state: raft.Leader, term: 2, commit: 4, behind: 4, again: 2}, err: raft.ErrLeadershipLost},
		"follower":                              {leader: fakeLeader{state: raft.Follower}, err: raft.ErrNotLeader},
		"deposed":                               {leader: fakeLeader{state: raft.Leader, proof: raft.ErrNotLeader}, err: raft.ErrNotLeader},
		"lost meanwhile":                        {leader: fakeLeader{state: raft.Leader, term: 1, barrier: raft.ErrLeadershipLost}, err: raft.ErrLeadershipLost},
	} {
		r := &readIndexer{raft: &tc.leader, log: log}
		for range 2 {
			if got, err := r.index(t.Context()); got != tc.want || !errors.Is(err, tc.err) {
				t.Errorf("%s: %d, %v; want %d, %v", name, got, err, tc.want, tc.err)
			}
		}
		if tc.leader.old > 0 && tc.leader.proofs != tc.leader.old+2 {
			t.Errorf("%s: %d proofs", name, tc.leader.proofs)
		}
		if tc.err == nil && tc.leader.barriers != 1 {
			t.Errorf("%s: %d barriers, want one a term", name, tc.leader.barriers)
		}
	}
}

// A leader counts itself in a poll. That is wrong if it has voted in a newer term meanwhile.
func TestReadIndexAfterAPollInAnOldTerm(t *testing.T) {
	leader := &fakeLeader{state: raft.Leader, term: 2, proofs: 1}
	r := &readIndexer{raft: leader, log: raft.NewInmemStore(), poll: func(uint64) { leader.term += 2 }}
	if _, err := r.index(t.Context()); !errors.Is(err, raft.ErrLeadershipLost) {
		t.Error(err)
	}
}

// A read that gets no majority's confirmation ends at its deadline.
func TestReadIndexGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		r := &readIndexer{raft: &fakeLeader{state: raft.Leader, old: 1 << 30}, log: raft.NewInmemStore()}
		if _, err := r.index(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
	})
}
