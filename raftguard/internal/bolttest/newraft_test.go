package bolttest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/raftguard"
)

// tally counts commands, and knows the index of the last.
type tally struct{ n, index atomic.Uint64 }

func (c *tally) Apply(e *raft.Log) any {
	c.index.Store(e.Index)
	return c.n.Add(1)
}

func (c *tally) Snapshot() (raft.FSMSnapshot, error) { return tallySnapshot(c.n.Load()), nil }

func (c *tally) Restore(from io.ReadCloser) error {
	var n uint64
	_, err := fmt.Fscan(from, &n)
	c.n.Store(n)
	return err
}

type tallySnapshot uint64

func (s tallySnapshot) Release() {}

func (s tallySnapshot) Persist(to raft.SnapshotSink) error {
	_, err := fmt.Fprint(to, uint64(s))
	return errors.Join(err, to.Close())
}

// program is a replica of a program that runs with or without the guards. Its snapshot store retains one snapshot.
type program struct {
	raft.Server
	stores    stores
	snapshots raft.SnapshotStore
	machine   *tally
	transport *raft.InmemTransport
	raft      *raft.Raft
	guarded   *raftguard.Raft
	fence     *raftguard.Fence
}

type programs []*program

func newPrograms(t *testing.T, n int) (all programs, servers []raft.Server) {
	for i := range n {
		name := fmt.Sprint("n", i)
		p := &program{ID: raft.ServerID(name), Address: raft.ServerAddress(name),
			stores: boltStores(t), snapshots: raft.NewInmemSnapshotStore()}
		t.Cleanup(func() { p.stop(t) })
		all, servers = append(all, p), append(servers, p.Server)
	}
	return all, servers
}

func (all programs) start(t *testing.T, p *program, guarded bool, servers ...raft.Server) {
	t.Helper()
	conf := raft.DefaultConfig()
	conf.LocalID, conf.Logger, conf.TrailingLogs = p.ID, hclog.NewNullLogger(), 5
	p.machine = new(tally)
	_, p.transport = raft.NewInmemTransport(p.Address)
	for _, other := range all {
		if other.raft != nil {
			other.transport.Connect(p.Address, p.transport)
			p.transport.Connect(other.Address, other.transport)
		}
	}
	var err error
	if guarded {
		p.fence = raftguard.NewFence()
		p.guarded, err = raftguard.NewRaft(conf, raftguard.Config{FSM: p.machine, Logs: p.stores, Stable: p.stores,
			Snapshots: p.snapshots, Transport: p.transport, Fence: p.fence}, servers...)
		must(t, err)
		p.raft = p.guarded.Raft
		return
	}
	p.raft, err = raft.NewRaft(conf, p.machine, p.stores, p.stores, p.snapshots, p.transport)
	if must(t, err); len(servers) > 0 {
		must(t, p.raft.BootstrapCluster(raft.Configuration{Servers: servers}).Error())
	}
}

func (p *program) stop(t *testing.T) {
	if p.guarded != nil {
		must(t, p.guarded.Close(context.Background()))
	} else if p.raft != nil {
		must(t, p.raft.Shutdown().Error())
	}
	p.raft, p.guarded = nil, nil
}

// write adds ten commands, checks that each running replica then counts want, and returns the leader.
func (all programs) write(t *testing.T, want uint64) (leader *program) {
	t.Helper()
	time.Sleep(time.Minute) // of the bubble
	for _, p := range all {
		if p.raft != nil && p.raft.State() == raft.Leader {
			leader = p
		}
	}
	if leader == nil {
		t.Fatal("there is no leader")
	}
	apply := leader.raft.ApplyLog
	if leader.guarded != nil {
		apply = leader.guarded.ApplyLog
	}
	for range 10 {
		must(t, apply(raft.Log{Data: []byte("x"), Extensions: []byte("own")}, time.Second).Error())
	}
	time.Sleep(time.Second)
	for _, p := range all {
		if p.raft != nil && (p.machine.n.Load() != want || p.raft.CurrentTerm() > 100) {
			t.Fatalf("%s counts %d in term %d, want %d", p.ID, p.machine.n.Load(), p.raft.CurrentTerm(), want)
		}
	}
	return leader
}

func TestAdoptionAndTheWayBack(t *testing.T) {
	for _, n := range []int{1, 3} {
		for _, release := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				all, servers := newPrograms(t, n)
				for _, p := range all {
					all.start(t, p, false, servers...)
				}
				want := uint64(10)
				must(t, all.write(t, want).raft.Snapshot().Error())
				for _, guarded := range []bool{true, false, true} {
					for _, p := range all {
						if p.stop(t); release && !guarded {
							must(t, raftguard.Release(p.stores, p.stores))
						}
						all.start(t, p, guarded)
						want += 10
						all.write(t, want)
					}
				}
			})
		}
	}
}

func TestOneRetainedSnapshotCompacts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, servers := newPrograms(t, 1)
		for i := range uint64(3) {
			all.start(t, all[0], true, servers...)
			must(t, all.write(t, 10*(i+1)).raft.Snapshot().Error())
			all[0].stop(t)
		}
		if first, err := all[0].stores.FirstIndex(); first < 30 {
			t.Errorf("the log begins at %d: %v", first, err)
		}
	})
}

func TestReadAfterAddVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, servers := newPrograms(t, 2)
		all.start(t, all[0], true, servers[0])
		all.start(t, all[1], true)
		time.Sleep(time.Minute)
		must(t, all[0].guarded.Apply([]byte("x"), 0).Error())
		must(t, all[0].raft.AddVoter(all[1].ID, all[1].Address, 0, 0).Error())
		if index, err := all[0].guarded.Guards.ReadIndex(t.Context()); index != all[0].machine.index.Load() {
			t.Errorf("a read waits for entry %d, and the machine has %d: %v", index, all[0].machine.index.Load(), err)
		}
		all.write(t, 11)
	})
}

// Only n0 and n1 have the last writes. n1 loses its disk, and must not elect n2.
func TestNewRaftKeepsAnEmptyReplicaFromVoting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, servers := newPrograms(t, 3)
		for _, p := range all {
			all.start(t, p, true, servers...)
		}
		all.write(t, 10)
		all[2].stop(t)
		all.write(t, 20)
		all[0].stop(t)
		all[1].stop(t)
		all[1].stores = boltStores(t)
		all.start(t, all[1], true, servers...)
		all.start(t, all[2], true, servers...)
		time.Sleep(time.Minute)
		all[1].stop(t)
		if err := raftguard.Release(all[1].stores, all[1].stores); err == nil {
			t.Error("a replica that has not caught up was released")
		}
		all.start(t, all[1], true)
		all.start(t, all[0], true, servers...)
		all.write(t, 30)
	})
}

func TestOnlyMemberJoinsWhenItBootstraps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, servers := newPrograms(t, 1)
		all[0].stores = textStores{raft.NewInmemStore()}
		all.start(t, all[0], true)
		must(t, all[0].guarded.BootstrapCluster(raft.Configuration{Servers: servers}).Error())
		if on, _ := all[0].guarded.Guards.Joining(); on {
			t.Error("it is joining, so it would never lead after a crash")
		}
		all.write(t, 10)
	})
}

func TestNewRaftRemembersAConflict(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, servers := newPrograms(t, 1)
		p := all[0]
		all.start(t, p, true, servers...)
		all.write(t, 10)
		p.fence.Stop(&raftguard.ReopenError{Why: "a conflict", Index: p.raft.LastIndex() - 3, Term: 99})
		for _, want := range []uint64{16, 26} { // four entries are cut, once
			p.stop(t)
			all.start(t, p, true, servers...)
			all.write(t, want)
		}
	})
}

// gapless refuses an entry that does not follow the last one, as a raft.MonotonicLogStore may.
type gapless struct{ monotonic }

func (g gapless) StoreLogs(entries []*raft.Log) error {
	if last, _ := g.LastIndex(); last > 0 && entries[0].Index != last+1 {
		return fmt.Errorf("entry %d does not follow entry %d", entries[0].Index, last)
	}
	return g.stores.StoreLogs(entries)
}

// Raft.Restore leaves a gap in the leader's log, and makes the followers install a snapshot.
func TestRestoreOnAMonotonicLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, servers := newPrograms(t, 3)
		for _, p := range all {
			p.stores = gapless{monotonic{p.stores}}
			all.start(t, p, true, servers...)
		}
		backup := &raft.SnapshotMeta{Version: 1, Index: 5, Size: 3}
		must(t, all.write(t, 10).raft.Restore(backup, strings.NewReader("100"), 0))
		all.write(t, 110)
		for _, p := range all {
			p.stop(t)
			all.start(t, p, true)
		}
		all.write(t, 120)
	})
}
