package bolttest

import (
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// An empty replica votes for n1, which has no history. If n2 wins that term, entries may have been committed before.
func TestJoiningEndsOnlyIfItsCandidateWon(t *testing.T) {
	withoutID := func(string) raft.RPCHeader { return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax} }
	from := func(id string) raft.RPCHeader {
		return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id), Addr: []byte(id)}
	}
	for name, tc := range map[string]struct {
		header func(string) raft.RPCHeader
		leader string
		joins  bool
	}{
		"its candidate won":              {header: from, leader: "n1", joins: true},
		"another won":                    {header: from, leader: "n2"},
		"its candidate won, without IDs": {header: withoutID, leader: "n1", joins: true},
		"another won, without IDs":       {header: withoutID, leader: "n2"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				all, servers := newPrograms(t, 5)
				empty := all[0]
				all.start(t, empty, true, servers...)
				_, peer := raft.NewInmemTransport("")
				peer.Connect(empty.Address, empty.transport)

				var vote raft.RequestVoteResponse
				must(t, peer.RequestVote(empty.ID, empty.Address, &raft.RequestVoteRequest{RPCHeader: tc.header("n1"),
					//lint:ignore SA1019 older versions of raft send only this field
					Candidate: []byte("n1"), Term: 2, LastLogIndex: 1, LastLogTerm: 1}, &vote))
				if !vote.Granted {
					t.Fatal("the vote was not granted")
				}

				// A replica that stays joining may answer with an error, since it has yet to learn the term.
				//lint:ignore SA1019 older versions of raft send only this field
				request := &raft.AppendEntriesRequest{RPCHeader: tc.header(tc.leader), Leader: []byte(tc.leader),
					Term: 2, PrevLogEntry: 500, PrevLogTerm: 2, LeaderCommitIndex: 500}
				_ = peer.AppendEntries(empty.ID, empty.Address, request, new(raft.AppendEntriesResponse))
				if joining, _ := empty.guarded.Guards.Joining(); joining == tc.joins {
					t.Errorf("joining is %v, want %v", joining, !tc.joins)
				}
			})
		})
	}
}
