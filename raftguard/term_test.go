package raftguard_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/raftguard"
)

// quarantined is the marker of a replica that has quarantined its log.
type quarantined struct{}

func (quarantined) Joining() (bool, error)  { return true, nil }
func (quarantined) Strictly() (bool, error) { return true, nil }
func (quarantined) Joined() error           { return nil }
func (quarantined) String() string          { return "quarantined" }

// trio is a cluster of a, b and c in virtual time.
type trio struct {
	*testing.T
	members raft.Configuration
	network map[raft.ServerID]*raft.InmemTransport
	guards  map[raft.ServerID]*raftguard.Guards
}

func (t *trio) must(err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (t *trio) open(id raft.ServerID, timeout time.Duration, cfg raftguard.Config, term uint64) *raft.Raft {
	conf, stores := raft.DefaultConfig(), raft.NewInmemStore()
	conf.LocalID, conf.Logger = id, hclog.NewNullLogger()
	conf.HeartbeatTimeout, conf.ElectionTimeout, conf.LeaderLeaseTimeout = timeout, timeout, timeout
	cfg.FSM, cfg.Logs, cfg.Stable, cfg.Snapshots = new(words), stores, stores, raft.NewInmemSnapshotStore()
	cfg.Transport = t.network[id]
	t.must(raftguard.RestoreTerm(stores, term))
	g, err := raftguard.Open(cfg)
	t.must(err)
	if cfg.Marker == nil {
		t.must(g.Bootstrap(conf, t.members))
	}
	r, err := g.Start(conf)
	t.must(err)
	t.guards[id] = g
	t.Cleanup(func() { _, _ = g.Shutdown(context.Background()), g.Close() })
	return r
}

func (t *trio) connect(a, b raft.ServerID) {
	t.network[a].Connect(raft.ServerAddress(b), t.network[b])
	t.network[b].Connect(raft.ServerAddress(a), t.network[a])
}

// depose lets b and c commit while a still believes that it leads, and then stops c. The long lease of a stands for a
// machine that was suspended together with its clock.
func (t *trio) depose() (a, b *raft.Raft) {
	a, b = t.open("a", time.Minute, raftguard.Config{}, 0), t.open("b", time.Second, raftguard.Config{}, 0)
	c := t.open("c", time.Second, raftguard.Config{}, 0)
	first := elected(t.T, b, c)
	time.Sleep(time.Second)
	t.must(first.LeadershipTransferToServer("a", "a").Error())
	elected(t.T, a)
	t.must(a.Barrier(0).Error())
	time.Sleep(time.Second)
	_, err := t.guards["a"].ReadIndex(t.Context())
	t.must(err)
	t.network["a"].DisconnectAll()
	t.network["b"].Disconnect("a")
	t.network["c"].Disconnect("a")
	t.must(elected(t.T, b, c).Apply([]byte("one"), 0).Error())
	t.must(c.Shutdown().Error())
	_, t.network["c"] = raft.NewInmemTransport("c")
	return a, b
}

func TestQuarantinedReplicaHelpsNoDeposedLeader(t *testing.T) {
	servers := []raft.Server{{ID: "a", Address: "a"}, {ID: "b", Address: "b"}, {ID: "c", Address: "c"}}
	voters := func() []raft.Server { return servers }
	for name, test := range map[string]struct {
		voters              func() []raft.Server
		keepsTerm, reachesB bool
	}{
		"waits":                     {voters: voters},
		"waits, voters in the log":  {},
		"learns":                    {voters: voters, reachesB: true},
		"learns, voters in the log": {reachesB: true},
		"keeps its term":            {voters: voters, keepsTerm: true},
	} {
		synctest.Test(t, func(inner *testing.T) {
			members := raft.Configuration{Servers: servers}
			t := &trio{inner, members, connected(members), map[raft.ServerID]*raftguard.Guards{}}
			t.Cleanup(func() { time.Sleep(10 * time.Minute) })
			a, b := t.depose()
			var term uint64
			if test.keepsTerm {
				term = b.CurrentTerm()
			}
			t.open("c", time.Second, raftguard.Config{Marker: quarantined{}, Voters: test.voters}, term)
			if t.connect("a", "c"); test.reachesB {
				t.network["c"].Connect("b", t.network["b"])
			}
			write := a.Apply([]byte("two"), 0)
			if _, err := t.guards["a"].ReadIndex(t.Context()); err == nil || write.Error() == nil {
				t.Fatalf("%s: the deposed leader's read ended with %v, its write with %v", name, err, write.Error())
			}
			c := t.guards["c"]
			if got := c.TermWait(); strings.HasSuffix(got, "none from b") == (test.keepsTerm || test.reachesB) {
				t.Errorf("%s: TermWait is %q", name, got)
			}
			t.connect("a", "b")
			t.connect("b", "c")
			time.Sleep(3 * time.Minute)
			if joining, _ := c.Joining(); joining || c.TermWait() != "" {
				t.Errorf("%s: c has not joined the healed cluster: %q", name, c.TermWait())
			}
		})
	}
}

// Operators empty the next replica once the last one has applied everything. It must be able to vote by then.
func TestReplicaWithoutTermAppliesNoEntries(t *testing.T) {
	synctest.Test(t, func(inner *testing.T) {
		members := raft.Configuration{Servers: []raft.Server{
			{ID: "a", Address: "a"}, {ID: "b", Address: "b"}, {ID: "c", Address: "c"}}}
		t := &trio{inner, members, connected(members), map[raft.ServerID]*raftguard.Guards{}}
		t.Cleanup(func() { time.Sleep(10 * time.Minute) })
		t.network["c"].DisconnectAll() // the leader reaches c, but c's survey reaches no voter
		c := t.open("c", time.Second, raftguard.Config{Marker: quarantined{}}, 0)
		leader := elected(inner, t.open("a", time.Second, raftguard.Config{}, 0),
			t.open("b", time.Second, raftguard.Config{}, 0))
		t.must(leader.Apply([]byte("one"), 0).Error())
		time.Sleep(time.Minute)
		if joining, _ := t.guards["c"].Joining(); !joining || c.LastIndex() != leader.LastIndex() {
			t.Fatalf("joining: %v, with %d of %d entries", joining, c.LastIndex(), leader.LastIndex())
		}
		if c.AppliedIndex() != 0 {
			t.Errorf("c has applied entry %d, although it cannot vote", c.AppliedIndex())
		}
		t.connect("c", "a")
		t.connect("c", "b")
		time.Sleep(time.Minute)
		if joining, _ := t.guards["c"].Joining(); joining || c.AppliedIndex() != leader.LastIndex() {
			t.Errorf("joining: %v, with %d of %d entries applied", joining, c.AppliedIndex(), leader.LastIndex())
		}
	})
}
