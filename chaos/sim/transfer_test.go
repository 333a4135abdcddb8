package sim

import (
	"io"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// Raft queues some of these requests although it has shut down. A wait that does not end is a deadlock of the bubble.
func TestAwaitingATransferEndsWithTheCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := raft.DefaultConfig()
		config.LocalID = "n1"
		config.LogOutput = io.Discard
		store := raft.NewInmemStore()
		_, transport := raft.NewInmemTransport("n1")
		r, err := raft.NewRaft(config, &raft.MockFSM{}, store, store, raft.NewDiscardSnapshotStore(), transport)
		if err == nil {
			err = r.Shutdown().Error()
		}
		if err != nil {
			t.Fatal(err)
		}

		stop := make(chan struct{})
		close(stop)
		for range 100 {
			if awaitTransfer(r.LeadershipTransferToServer("n2", "n2"), stop) == nil {
				t.Fatal("a transfer has succeeded after the shutdown")
			}
		}
	})
}
