package raftguard

import (
	"log/slog"
	"testing"

	"github.com/hashicorp/raft"
)

// memo is a Marker in memory.
type memo struct{ on, strictly bool }

func (m *memo) Joining() (bool, error)  { return m.on, nil }
func (m *memo) Strictly() (bool, error) { return m.strictly, nil }
func (m *memo) String() string          { return "a test's memory" }
func (m *memo) Joined() error {
	*m = memo{}
	return nil
}
func (m *memo) JoinStrictly() error {
	*m = memo{true, true}
	return nil
}

// A joining replica appends only entries from a leader, or its own as the first leader of a new cluster.
func TestJoiningLog(t *testing.T) {
	for name, tc := range map[string]struct {
		strictly    bool
		state       raft.RaftState
		index, term uint64
		next        uint64 // term of another entry
		refused     bool
	}{
		"a cluster that begins":           {state: raft.Leader, index: 2, term: 2, next: 2},
		"sent by a leader":                {state: raft.Follower, index: 60, term: 4, next: 7},
		"its own":                         {state: raft.Leader, index: 60, term: 8, refused: true},
		"whosever, while it stops":        {state: raft.Shutdown, index: 60, term: 8, refused: true},
		"its own, with its log set aside": {strictly: true, state: raft.Leader, index: 2, term: 2, refused: true},
	} {
		marker := &memo{on: true, strictly: tc.strictly}
		j, err := newJoiner(marker, raft.NewInmemStore(), raft.NewInmemSnapshotStore(), slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		guard := &installGuard{}
		guard.attach(beaten{state: tc.state})
		log := &joiningLog{raft.NewInmemStore(), j, guard}
		if err := log.StoreLog(&raft.Log{Index: tc.index, Term: tc.term}); (err != nil) != tc.refused {
			t.Errorf("%s: %v", name, err)
		}
		if tc.next != 0 {
			if err := log.StoreLog(&raft.Log{Index: tc.index + 1, Term: tc.next}); err != nil {
				t.Errorf("%s, the next: %v", name, err)
			}
		}
		j.finishJoining()
		if err := log.StoreLog(&raft.Log{Index: 99, Term: 99}); err != nil {
			t.Errorf("%s, when it has joined: %v", name, err)
		}
	}
}

// An old commit index proves nothing: only an entry of the leader's own term does.
func TestJoinerWantsTheLeadersTerm(t *testing.T) {
	log := raft.NewInmemStore()
	for i := uint64(1); i <= 4; i++ {
		if err := log.StoreLog(&raft.Log{Index: i, Term: 1 + i/4}); err != nil {
			t.Fatal(err)
		}
	}
	marker := &memo{on: true, strictly: false}
	j, err := newJoiner(marker, log, raft.NewInmemSnapshotStore(), slog.New(slog.DiscardHandler))
	if err != nil || !j.joining.Load() {
		t.Fatal("not joining", err)
	}
	for _, index := range []uint64{0, 3, 9} {
		if j.observeCommit(index, 2); !j.joining.Load() {
			t.Errorf("joined with commit index %d", index)
		}
	}
	j.observeCommit(4, 2)
	if again, err := newJoiner(marker, log, j.checkpoints, j.logger); j.joining.Load() || err != nil || again.joining.Load() {
		t.Errorf("still joining: %v", err)
	}
}

// In a new cluster, the first leader and its voters have joined before anything is committed. Otherwise no replica
// could be elected if that leader died. A replica that lost its folder does not join this way through a leader that it
// did not vote for.
func TestFounderHasJoined(t *testing.T) {
	for name, tc := range map[string]struct {
		last         uint64
		asks, voted  bool // it asks for votes in term 2, it votes for another candidate of term 2
		term         uint64
		leads, joins bool // it leads in term, or hears of another leader of term
	}{
		"voted for the first leader":    {last: 1, voted: true, term: 2, joins: true},
		"is the first leader":           {last: 1, asks: true, term: 2, leads: true, joins: true},
		"voted for another":             {last: 1, voted: true, term: 3},
		"asked, and another was chosen": {last: 1, asks: true, term: 2},
		"voted, and leads":              {last: 1, voted: true, term: 2, leads: true},
		"neither":                       {last: 1, term: 2},
		"the candidate had more":        {last: 2, voted: true, term: 2},
	} {
		t.Run(name, func(t *testing.T) {
			marker := &memo{on: true, strictly: false}
			j, err := newJoiner(marker, raft.NewInmemStore(), raft.NewInmemSnapshotStore(), slog.New(slog.DiscardHandler))
			if err != nil {
				t.Fatal(err)
			}
			if tc.asks {
				j.recordElection(&j.campaigned, tc.last, candidacy{term: 2})
			}
			if tc.voted {
				j.recordElection(&j.voted, tc.last, candidacy{term: 2, server: "n2"})
			}
			if tc.leads {
				j.observeElection(&j.campaigned, candidacy{term: tc.term})
			} else {
				j.observeElection(&j.voted, candidacy{term: tc.term, server: "n2"})
			}
			if on, err := marker.Joining(); err != nil || on == tc.joins || j.joining.Load() == tc.joins {
				t.Errorf("joining is %v, want it to be over: %v, %v", on, tc.joins, err)
			}
		})
	}
}

// A checkpoint that ends at the newest committed entry holds everything committed. In an idle cluster no entry follows
// it, and the replica must still vote.
func TestReplicaJoinsByACheckpoint(t *testing.T) {
	checkpoints := raft.NewInmemSnapshotStore()
	sink, err := checkpoints.Create(raft.SnapshotVersionMax, 7, 2, raft.Configuration{}, 1, nil)
	if err != nil || sink.Close() != nil {
		t.Fatal(err)
	}
	marker := &memo{on: true, strictly: true}
	j, err := newJoiner(marker, raft.NewInmemStore(), checkpoints, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	for _, at := range []struct{ index, term uint64 }{{7, 3}, {8, 2}, {6, 2}} {
		if j.observeCommit(at.index, at.term); !j.joining.Load() {
			t.Errorf("joined with commit index %d of term %d", at.index, at.term)
		}
	}
	if j.observeCommit(7, 2); j.joining.Load() {
		t.Error("still joining")
	}
}

// A replica that has quarantined its log does not vote, not even for itself or for a candidate with an equally empty
// log.
func TestStrictJoinerVotesForNobody(t *testing.T) {
	for _, strictly := range []bool{false, true} {
		marker := &memo{on: true, strictly: strictly}
		j, err := newJoiner(marker, raft.NewInmemStore(), raft.NewInmemSnapshotStore(), slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		rpc := raft.RPC{Command: &raft.RequestVoteRequest{LastLogIndex: bootstrapIndex}, RespChan: make(chan raft.RPCResponse, 1)}
		if got := j.rejectVote(rpc, 1); got != strictly {
			t.Errorf("strictly %v: withheld %v", strictly, got)
		}
		if got := j.mayCampaign(bootstrapIndex); got == strictly {
			t.Errorf("strictly %v: stands for election: %v", strictly, got)
		}
		if j.mayCampaign(bootstrapIndex + 1) {
			t.Errorf("strictly %v: stands for election with a part of what was committed", strictly)
		}
		answer := make(chan raft.RPCResponse, 1)
		if !j.rejectVote(raft.RPC{Command: &raft.TimeoutNowRequest{}, RespChan: answer}, 1) || (<-answer).Error == nil {
			t.Errorf("strictly %v: leadership was handed on to it", strictly)
		}
	}
}
