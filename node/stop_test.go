package node

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/node/internal/datadir"
	"github.com/lockstep-raft/lockstep/node/internal/nodetest"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// slowCheckpoints is a machine whose checkpoints never end by themselves, as those of a large state on a slow disk.
type slowCheckpoints struct {
	Machine
	begun chan struct{}
}

// Snapshot implements raft.FSM.
func (s slowCheckpoints) Snapshot() (raft.FSMSnapshot, error) { return s, nil }

// Persist implements raft.FSMSnapshot.
func (s slowCheckpoints) Persist(sink raft.SnapshotSink) error {
	page := snapshot.Page{Bytes: bytes.Repeat([]byte{1}, snapshot.PageSize)}
	memory := snapshot.Memory{Name: "endless", Size: 1 << 24, Pages: func(yield func(uint64, snapshot.Page) bool) {
		for n := uint64(0); yield(n, page); n++ {
			if n == 2000 {
				close(s.begun)
			}
			if n > 2000 && n%100 == 0 {
				time.Sleep(time.Millisecond) // the disk is slow
			}
		}
	}}
	err := sink.(interface{ WriteState(snapshot.State) error }).WriteState(snapshot.State{Round: 1,
		Memories: []snapshot.Memory{memory}})
	_ = sink.Cancel()
	return err
}

// Release implements raft.FSMSnapshot.
func (slowCheckpoints) Release() {}

// A node that is stopped during a long checkpoint abandons the checkpoint. That is not a failure, and loses nothing.
func TestStopGivesUpCheckpoint(t *testing.T) {
	slow := slowCheckpoints{begun: make(chan struct{})}
	c, client := startCounting(t, 1, 0, func(cfg *Config) {
		cfg.CheckpointEvery = 5
		cfg.Wrap.Machine = func(m Machine) Machine {
			slow.Machine = m
			return slow
		}
	})
	c.add(client, "counter", 10)
	<-slow.begun
	if err := c.nodes[0].Stop(); err != nil {
		t.Fatal(err)
	}
	c.nodes[0] = nil
	left, err := os.ReadDir(filepath.Join(c.cfgs[0].DataDir, datadir.CheckpointsDir))
	if err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, error %v", left, err)
	}
	if log := c.log.String(); !strings.Contains(log, "checkpoint aborted") ||
		strings.Contains(log, "checkpoint failed") {
		t.Errorf("the log does not say that the checkpoint was given up, or says that it failed")
	}
	c.cfgs[0].Wrap, c.cfgs[0].CheckpointEvery = Wrap{}, 1000
	c.start(0)
	if r, err := client.Query(c.ctx, "counter", "get", nil); err != nil || nodetest.Count(r) != 10 {
		t.Errorf("after the restart the counter is %d, error %v", nodetest.Count(r), err)
	}
}

// longMessages is a machine whose next message, once armed, runs until goOn is closed.
type longMessages struct {
	Machine
	armed       atomic.Bool
	begun, goOn chan struct{}
}

// Apply implements raft.FSM.
func (l *longMessages) Apply(entry *raft.Log) any {
	if l.armed.Swap(false) {
		close(l.begun)
		<-l.goOn
	}
	return l.Machine.Apply(entry)
}

// A node reports it if a message outlasts its stop timeout. That is not a disk failure, and loses nothing.
func TestStopLeavesALongMessage(t *testing.T) {
	long := &longMessages{begun: make(chan struct{}), goOn: make(chan struct{})}
	c, client := startCounting(t, 1, 3, func(cfg *Config) {
		cfg.Wrap.Machine = func(m Machine) Machine {
			long.Machine = m
			return long
		}
	})
	before := closeTimeout
	closeTimeout = 100 * time.Millisecond
	t.Cleanup(func() { closeTimeout = before })
	sent := make(chan error)
	long.armed.Store(true)
	go func() {
		_, err := client.Update(c.ctx, "counter", "add", nil)
		sent <- err
	}()
	<-long.begun
	var unfinished *UnfinishedError
	if err := c.nodes[0].Stop(); !errors.As(err, &unfinished) || unfinished.Index == 0 {
		t.Errorf("stopped with %v", err)
	}
	c.nodes[0] = nil
	close(long.goOn)
	if err := <-sent; err == nil {
		t.Error("the client was answered by a node that had stopped")
	}
}
