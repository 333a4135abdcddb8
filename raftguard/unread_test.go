package raftguard_test

import (
	"bytes"
	"context"
	"io"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/raftguard"
)

// Raft refuses a snapshot of a foreign protocol version without reading it (hashicorp/raft issue 212). Its TCP transport takes the snapshot for
// the next message and closes the connection, so the sender never learns the reason. Behind the guards it does.
func TestSnapshotOfAnotherProtocol(t *testing.T) {
	listen := func() *raft.NetworkTransport {
		network, err := raft.NewTCPTransport("127.0.0.1:0", nil, 1, time.Minute, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = network.Close() })
		return network
	}
	leader, bare, guarded := listen(), listen(), listen()
	snapshot := bytes.Repeat([]byte{0xff}, 64<<20) // more than a connection's buffers hold
	send := func(to *raft.NetworkTransport) error {
		req := &raft.InstallSnapshotRequest{ProtocolVersion: 1, Term: 2, LastLogIndex: 9, Size: int64(len(snapshot))}
		return leader.InstallSnapshot("f", to.LocalAddr(), req, new(raft.InstallSnapshotResponse), bytes.NewReader(snapshot))
	}
	conf := raft.DefaultConfig()
	conf.LocalID, conf.Logger = "f", hclog.NewNullLogger()

	alone, err := raft.NewRaft(conf, new(words), raft.NewInmemStore(), raft.NewInmemStore(), raft.NewInmemSnapshotStore(), bare)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = alone.Shutdown().Error() }()
	if err = send(bare); err == nil || err.Error() == raft.ErrUnsupportedProtocol.Error() {
		t.Errorf("raft alone does not have the defect: %v", err)
	}
	t.Logf("raft alone: %v", err)

	stores := raft.NewInmemStore()
	guards, err := raftguard.Open(raftguard.Config{FSM: new(words), Logs: stores, Stable: stores, Snapshots: raft.NewInmemSnapshotStore(), Transport: guarded})
	if err != nil {
		t.Fatal(err)
	}
	r, err := guards.Start(conf)
	if err != nil {
		t.Fatal(err)
	}
	defer (&raftguard.Raft{Raft: r, Guards: guards}).Close(context.Background())
	if err := send(guarded); err == nil || err.Error() != raft.ErrUnsupportedProtocol.Error() {
		t.Errorf("behind the guards: %v", err)
	}
}
