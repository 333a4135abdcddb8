package raftguard

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// A peer that sends a snapshot on Raft's connection, instead of a separate one, gets an error. The snapshot's bytes are
// not parsed as the next message.
func TestWholeSnapshotIsRefused(t *testing.T) {
	dial := func() *raft.NetworkTransport {
		network, err := raft.NewTCPTransport("127.0.0.1:0", nil, 1, 10*time.Second, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = network.Close() })
		return network
	}
	leader, follower := dial(), dial()
	cfg := Config{Transport: follower, SnapshotsBeside: true}.withDefaults()
	transport := newTransport(&cfg, &installGuard{base: func() *logBase { return nil }}, &joiner{})
	transport.start()
	defer transport.Close()
	snapshot := bytes.Repeat([]byte{0xff}, 1<<20)
	err := leader.InstallSnapshot("f", follower.LocalAddr(), &raft.InstallSnapshotRequest{Size: int64(len(snapshot))}, new(raft.InstallSnapshotResponse),
		bytes.NewReader(snapshot))
	if err == nil || !strings.Contains(err.Error(), "a connection of their own") {
		t.Errorf("a snapshot among the messages: %v", err)
	}
	go func() {
		rpc := <-transport.Consumer()
		rpc.Respond(&raft.AppendEntriesResponse{Term: 9}, nil)
	}()
	var answer raft.AppendEntriesResponse
	err = leader.AppendEntries("f", follower.LocalAddr(), &raft.AppendEntriesRequest{Term: 9, PrevLogEntry: 1, Entries: []*raft.Log{{Index: 2}}}, &answer)
	if err != nil || answer.Term != 9 {
		t.Errorf("the next message: %+v, %v", answer, err)
	}
}
