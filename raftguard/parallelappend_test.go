package raftguard_test

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/raftguard"
)

// heldReplica has a disk whose next write can be held, and counts what it sends outside pipelines.
type heldReplica struct {
	*raft.InmemStore
	*raft.InmemTransport
	guards    *raftguard.Guards
	raft      *raft.Raft
	pipelines bool
	holds     atomic.Bool
	release   chan error
	sent      atomic.Int64
}

func (h *heldReplica) StoreLogs(entries []*raft.Log) error {
	if h.holds.Swap(false) {
		if err := <-h.release; err != nil {
			return err
		}
	}
	return h.InmemStore.StoreLogs(entries)
}

func (h *heldReplica) AppendEntriesPipeline(id raft.ServerID, to raft.ServerAddress) (raft.AppendPipeline, error) {
	if !h.pipelines {
		return nil, raft.ErrPipelineReplicationNotSupported
	}
	return h.InmemTransport.AppendEntriesPipeline(id, to)
}

func (h *heldReplica) AppendEntries(id raft.ServerID, to raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	h.sent.Add(1)
	time.Sleep(time.Microsecond) // or virtual time could not tell an answer from the one before
	return h.InmemTransport.AppendEntries(id, to, req, resp)
}

// heldCluster starts replicas in virtual time.
func heldCluster(t *testing.T, size int, pipelines bool) (leader *heldReplica, followers []*heldReplica) {
	var members raft.Configuration
	for i := range size {
		members.Servers = append(members.Servers, raft.Server{ID: raft.ServerID(fmt.Sprint(i)), Address: raft.ServerAddress(fmt.Sprint(i))})
	}
	t.Cleanup(func() { time.Sleep(time.Minute) }) // for requests on their way
	for id, network := range connected(members) {
		h, conf := &heldReplica{InmemStore: raft.NewInmemStore(), InmemTransport: network, pipelines: pipelines, release: make(chan error, 1)}, raft.DefaultConfig()
		conf.LocalID, conf.Logger = id, hclog.NewNullLogger()
		var err error
		if h.guards, err = raftguard.Open(raftguard.Config{FSM: new(words), Logs: h, Stable: h, Snapshots: raft.NewInmemSnapshotStore(), Transport: h,
			SendAhead: func() bool { return true }}); err == nil {
			if err = h.guards.Bootstrap(conf, members); err == nil {
				h.raft, err = h.guards.Start(conf)
			}
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { close(h.release); _, _ = h.guards.Shutdown(context.Background()), h.guards.Close() })
		followers = append(followers, h)
	}
	time.Sleep(20 * time.Second)
	i := slices.IndexFunc(followers, func(h *heldReplica) bool { return h.raft.State() == raft.Leader })
	leader = followers[i]
	return leader, slices.Delete(followers, i, i+1)
}

// Followers get an entry while the leader writes it. It is committed only when that write has succeeded.
func TestNoCommitBeforeTheLeadersWrite(t *testing.T) {
	for _, test := range []struct {
		size      int
		pipelines bool
		write     error
	}{{1, true, nil}, {3, true, nil}, {3, false, nil}, {3, true, errDisk}, {3, false, errDisk}} {
		synctest.Test(t, func(t *testing.T) {
			leader, followers := heldCluster(t, test.size, test.pipelines)
			before := leader.raft.LastIndex()
			leader.holds.Store(true)
			future := leader.raft.Apply([]byte("word"), 0)
			time.Sleep(time.Second)
			for _, f := range followers {
				if f.raft.LastIndex() != before+1 {
					t.Errorf("%v: a follower was not sent the entry", test)
				}
			}
			if leader.raft.CommitIndex() != before {
				t.Errorf("%v: the entry is committed during the leader's write", test)
			}
			leader.release <- test.write
			if err := future.Error(); (err == nil) != (test.write == nil) || (leader.raft.CommitIndex() > before) != (test.write == nil) {
				t.Errorf("%v: %v, and %d is committed", test, err, leader.raft.CommitIndex())
			}
		})
	}
}

// Neither a later entry nor the removal of the last follower commits what the leader still writes.
func TestNothingOvertakesTheLeadersWrite(t *testing.T) {
	for name, propose := range map[string]func(leader *raft.Raft, follower raft.ServerID) raft.Future{
		"later entry": func(leader *raft.Raft, _ raft.ServerID) raft.Future {
			leader.Apply([]byte("first"), 0)
			synctest.Wait()
			return leader.Apply([]byte("second"), 0)
		},
		"removal": func(leader *raft.Raft, follower raft.ServerID) raft.Future {
			return leader.RemoveServer(follower, 0, 0)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			leader, followers := heldCluster(t, 2, false)
			before := leader.raft.LastIndex()
			leader.holds.Store(true)
			future := propose(leader.raft, raft.ServerID(followers[0].LocalAddr()))
			time.Sleep(100 * time.Millisecond)
			if stored, _ := leader.LastIndex(); stored != before || leader.raft.CommitIndex() != before {
				t.Errorf("%s: during the write of entry %d, %d is stored and %d committed", name, before+1, stored, leader.raft.CommitIndex())
			}
			leader.release <- nil
			if err := future.Error(); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}

// A deposed leader must not tell the next one that it has an entry which it still writes.
func TestNoNewTermBeforeTheLeadersWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader, followers := heldCluster(t, 3, false)
		term := leader.raft.CurrentTerm()
		leader.holds.Store(true)
		leader.raft.Apply([]byte("word"), 0)
		next := elected(t, followers[0].raft, followers[1].raft)
		if time.Sleep(5 * time.Second); leader.raft.CurrentTerm() != term {
			t.Error("it has a new term during its write")
		}
		leader.release <- nil
		if time.Sleep(30 * time.Second); leader.raft.CurrentTerm() != next.CurrentTerm() {
			t.Error("it does not follow after its write")
		}
	})
}

// A read asks no more followers than a majority needs, goes on while there is a majority, and fails without one.
func TestReadsPollAMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader, followers := heldCluster(t, 5, true)
		before := leader.sent.Load()
		for range 100 {
			if _, err := leader.guards.ReadIndex(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if sent := leader.sent.Load() - before; sent < 200 || sent > 220 {
			t.Errorf("100 reads sent %d heartbeats, want 2 each", sent)
		}
		for i, f := range followers {
			leader.Disconnect(f.LocalAddr())
			if _, err := leader.guards.ReadIndex(t.Context()); (err == nil) != (i < 2) {
				t.Errorf("without %d of 4 followers: %v", i+1, err)
			}
		}
	})
}
