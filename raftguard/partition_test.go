package raftguard_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/raftguard"
)

// recordingFSM lists the commands that it has applied, including those that a restore has since replaced.
type recordingFSM struct {
	words
	mu       sync.Mutex
	commands []string
	// state is the text after the last command.
	state any
}

func (f *recordingFSM) Apply(entry *raft.Log) any {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.commands = append(f.commands, string(entry.Data))
	f.state = f.words.Apply(entry)
	return f.state
}

// member is a guarded replica in virtual time.
type member struct {
	*raftguard.Raft
	raft.Server
	transport *raft.InmemTransport
	machine   recordingFSM
}

func succeed(t *testing.T, f raft.Future) {
	t.Helper()
	if err := f.Error(); err != nil {
		t.Fatal(err)
	}
}

// startMember starts an unconnected replica. A leader sends one entry at a time, so that followers apply each.
func startMember(t *testing.T, self raft.Server, leads bool, voters []raft.Server) *member {
	t.Helper()
	conf := raft.DefaultConfig()
	conf.LocalID, conf.Logger = self.ID, hclog.NewNullLogger()
	conf.MaxAppendEntries = 1
	conf.HeartbeatTimeout, conf.ElectionTimeout = time.Hour, time.Hour
	conf.LeaderLeaseTimeout = 200 * time.Millisecond
	if leads { // the long lease lets it miss the election of its successor
		conf.HeartbeatTimeout, conf.ElectionTimeout = 10*time.Second, 10*time.Second
		conf.LeaderLeaseTimeout = 10 * time.Second
	}

	m, store := &member{Server: self}, raft.NewInmemStore()
	_, m.transport = raft.NewInmemTransport(self.Address)
	var err error
	m.Raft, err = raftguard.NewRaft(conf, raftguard.Config{FSM: &m.machine, Logs: store, Stable: store,
		Snapshots: raft.NewInmemSnapshotStore(), Transport: m.transport}, voters...)
	if err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() {
		if err := m.Close(context.Background()); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Second) // requests in flight must time out within the bubble
	})
	return m
}

// startWithNonVoter starts three voters and a non-voter, which all have the command "first".
func startWithNonVoter(t *testing.T) (leader, b, c, nonVoter *member) {
	t.Helper()
	voters := []raft.Server{{ID: "a", Address: "a"}, {ID: "b", Address: "b"}, {ID: "c", Address: "c"}}
	leader = startMember(t, voters[0], true, voters)
	b = startMember(t, voters[1], false, voters)
	c = startMember(t, voters[2], false, voters)
	nonVoter = startMember(t, raft.Server{ID: "d", Address: "d"}, false, nil)
	partition(leader, b, c, nonVoter)

	elected(t, leader.Raft.Raft)
	succeed(t, leader.Apply([]byte("first"), 0))
	succeed(t, leader.AddNonvoter(nonVoter.ID, nonVoter.Address, 0, 0))
	time.Sleep(15 * time.Second)
	return leader, b, c, nonVoter
}

// partition lets the given replicas reach only each other.
func partition(group ...*member) {
	for _, from := range group {
		from.transport.DisconnectAll()
		for _, to := range group {
			from.transport.Connect(to.Address, to.transport)
		}
	}
}

// setElectionTimeout also makes the replicas compact their logs as far as possible.
func setElectionTimeout(t *testing.T, timeout time.Duration, group ...*member) {
	t.Helper()
	for _, m := range group {
		conf := m.ReloadableConfig()
		conf.HeartbeatTimeout, conf.ElectionTimeout = timeout, timeout
		conf.TrailingLogs = 0
		if err := m.ReloadConfig(conf); err != nil {
			t.Fatal(err)
		}
	}
}

// electSuccessor cuts two voters off from their leader, and returns the one that they elect.
func electSuccessor(t *testing.T, b, c *member) *raft.Raft {
	t.Helper()
	partition(b, c)
	setElectionTimeout(t, 200*time.Millisecond, b, c)
	return elected(t, b.Raft.Raft, c.Raft.Raft)
}

// A deposed leader still reaches a non-voter. Together they are no majority, so it must not serve a read.
func TestNonVoterConfirmsNoRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		deposed, b, c, nonVoter := startWithNonVoter(t)
		if _, err := deposed.Guards.ReadIndex(t.Context()); err != nil {
			t.Fatal(err)
		}

		partition(deposed, nonVoter)
		succeed(t, electSuccessor(t, b, c).Apply([]byte("second"), 0))
		if deposed.State() != raft.Leader {
			t.Fatal("the old leader stepped down before the read")
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if index, err := deposed.Guards.ReadIndex(ctx); err == nil {
			t.Errorf("the old leader reads at entry %d, before an acknowledged write", index)
		}
	})
}

// A deposed leader has an uncommitted entry, installs a snapshot beyond it, and leads again. If that entry were still
// in its log, it would send it to a lagging replica as committed.
func TestEntriesBeforeAnInstalledSnapshotAreNotReplicated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		deposed, b, c, lagging := startWithNonVoter(t)
		partition(deposed)
		partition(lagging)
		successor := electSuccessor(t, b, c)
		before := deposed.LastIndex()
		if err := deposed.Apply([]byte("uncommitted"), 0).Error(); err == nil || deposed.LastIndex() == before {
			t.Fatalf("the old leader has no uncommitted entry: %v", err)
		}

		// The successor compacts its log, so the old leader gets a snapshot.
		for i := range 4 {
			succeed(t, successor.Apply(fmt.Append(nil, i), 0))
			succeed(t, successor.Snapshot())
		}
		partition(deposed, b, c)
		time.Sleep(30 * time.Second)

		succeed(t, successor.Apply([]byte("last"), 0))
		succeed(t, successor.LeadershipTransferToServer(deposed.ID, deposed.Address))
		elected(t, deposed.Raft.Raft)
		setElectionTimeout(t, time.Hour, b, c)
		partition(deposed, b, c, lagging)
		time.Sleep(30 * time.Second)

		got := &lagging.machine
		got.mu.Lock()
		defer got.mu.Unlock()
		if slices.Contains(got.commands, "uncommitted") || got.state != "first 0 1 2 3 last" {
			t.Errorf("the lagging replica applied %q, and holds %q", got.commands, got.state)
		}
	})
}
