package raftguard_test

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/raftguard"
)

// Three replicas of a state machine that joins words, with everything in memory.
func Example() {
	members := raft.Configuration{Servers: []raft.Server{{ID: "a", Address: "a"}, {ID: "b", Address: "b"}, {ID: "c", Address: "c"}}}
	network := connected(members)
	var replicas []*raftguard.Raft
	for _, s := range members.Servers {
		r, err := start(s.ID, network[s.ID], members)
		if err != nil {
			fmt.Println(err)
			return
		}
		defer r.Close(context.Background())
		replicas = append(replicas, r)
	}
	for _, word := range []string{"one", "two", "three"} {
		fmt.Println(say(replicas, word))
	}
	// Output:
	// one
	// one two
	// one two three
}

// connected gives each member a transport in memory that reaches all others.
func connected(members raft.Configuration) map[raft.ServerID]*raft.InmemTransport {
	network := map[raft.ServerID]*raft.InmemTransport{}
	for _, s := range members.Servers {
		_, network[s.ID] = raft.NewInmemTransport(s.Address)
		for id, other := range network {
			other.Connect(s.Address, network[s.ID])
			network[s.ID].Connect(raft.ServerAddress(id), other)
		}
	}
	return network
}

// start opens a replica. On a disk, its stores would be those of raft-boltdb.
func start(id raft.ServerID, transport *raft.InmemTransport, members raft.Configuration) (*raftguard.Raft, error) {
	conf, stores := raft.DefaultConfig(), raft.NewInmemStore()
	conf.LocalID, conf.Logger = id, hclog.NewNullLogger()
	return raftguard.NewRaft(conf, raftguard.Config{FSM: new(words), Logs: stores, Stable: stores,
		Snapshots: raft.NewInmemSnapshotStore(), Transport: transport}, members.Servers...)
}

// say makes the leader add a word, and returns the new text.
func say(replicas []*raftguard.Raft, word string) any {
	for {
		for _, r := range replicas {
			if future := r.Apply([]byte(word), time.Second); future.Error() == nil {
				return future.Response()
			}
		}
		time.Sleep(10 * time.Millisecond) // no leader yet
	}
}

// words is a state machine that stores the words it receives.
type words struct{ text string }

func (w *words) Apply(entry *raft.Log) any {
	if w.text != "" {
		w.text += " "
	}
	w.text += string(entry.Data)
	return w.text
}

func (w *words) Snapshot() (raft.FSMSnapshot, error) { return &words{w.text}, nil }

func (w *words) Restore(from io.ReadCloser) error {
	text, err := io.ReadAll(from)
	w.text = string(text)
	return err
}

func (w *words) Persist(to raft.SnapshotSink) error {
	if _, err := io.WriteString(to, w.text); err != nil {
		_ = to.Cancel()
		return err
	}
	return to.Close()
}

func (w *words) Release() {}
