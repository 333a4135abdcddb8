package node

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/datadir"
	"github.com/lockstep-raft/lockstep/node/internal/nodetest"
	"github.com/lockstep-raft/lockstep/node/link"
)

// told configures a node with only these members.
func told(cfg *Config, ids ...string) {
	var peers []Peer
	for _, p := range cfg.Peers {
		for _, id := range ids {
			if p.ID == id {
				peers = append(peers, p)
			}
		}
	}
	cfg.Peers = peers
}

// A single-member cluster cannot be restarted as one of three members: its replica is refused with both lists, and its
// data stays. The other two bootstrap their own cluster.
func TestReplicaIsRefusedWithOtherMembers(t *testing.T) {
	c := newCluster(t, 3, nil)
	all := c.cfgs[0].Peers
	told(&c.cfgs[0], "n1")
	c.start(0)
	alone := c.client(0)
	c.install(alone, "counter")
	c.add(alone, "counter", 5)
	c.stop(0)

	c.cfgs[0].Peers = all
	for _, times := range []string{"first", "second"} { // it is known from the log, and then from node.json
		n, err := Start(c.cfgs[0])
		var refusal *DataDirError
		if !errors.As(err, &refusal) ||
			!strings.Contains(err.Error(), "members n1, and this node is configured with n1, n2, n3") ||
			!strings.Contains(err.Error(), "--id n2 --member n1 --member n3") {
			t.Fatalf("the %s time: %v, %v", times, n, err)
		}
	}
	c.start(1)
	c.start(2)
	client := c.client(1, 2)
	c.install(client, "counter")
	c.add(client, "counter", 1)

	told(&c.cfgs[0], "n1")
	c.start(0)
	if r, err := alone.Query(c.ctx, "counter", "get", nil); err != nil || nodetest.Count(r) != 5 {
		t.Errorf("count %d, want 5; %v", nodetest.Count(r), err)
	}
}

// Two replicas are configured with three members, and three replicas with five. At most one group bootstraps, so there
// are never two leaders.
func TestTwoListsMakeOneCluster(t *testing.T) {
	for name, order := range map[string][]int{"three first": {0, 1, 2, 3, 4}, "five first": {2, 3, 4, 0, 1},
		"mixed": {0, 2, 3, 1, 4}} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 5, nil)
			told(&c.cfgs[0], "n1", "n2", "n3")
			told(&c.cfgs[1], "n1", "n2", "n3")
			for _, i := range order {
				c.start(i)
			}
			c.eventually("every group has begun, or knows of the other", func() bool {
				for _, n := range c.nodes {
					s := n.Status()
					if s.Identity == "" && (s.Founding == "" || len(s.Mismatches) == 0) {
						return false
					}
				}
				return true
			})
			identities := map[string]int{}
			for _, n := range c.nodes {
				identities[n.Status().Identity]++
			}
			if len(identities) > 2 || len(identities) == 2 && identities[""] == 0 {
				t.Errorf("replicas by identity: %v", identities)
			}
		})
	}
}

// Two of three replicas lose their disks while the third is down, and begin a new cluster. The third keeps what it
// has, and both sides say why.
func TestMajorityWithoutDisksChangesNothing(t *testing.T) {
	c, client := startCounting(t, 3, 5, nil)
	c.agree()
	for i := range c.nodes {
		c.stop(i)
	}
	c.wipe(1)
	c.wipe(2)
	c.start(1)
	c.start(2)
	other := c.client(1, 2)
	c.install(other, "counter")
	c.add(other, "counter", 30)
	round := uint64(0)
	c.start(0)
	c.eventually("both sides say that they are two clusters", func() bool {
		for _, n := range c.nodes {
			if len(n.Status().Mismatches) == 0 {
				return false
			}
		}
		round = c.nodes[0].Status().Round
		return true
	})
	if m := c.nodes[0].Status().Mismatches[0]; !strings.Contains(m.Reason, `hold two clusters of the name "test"`) {
		t.Errorf("it says %+v", m)
	}
	c.add(other, "counter", 1)
	if s := c.nodes[0].Status(); s.Round != round || s.Role == "leader" {
		t.Errorf("the third replica went from round %d to %d, as %s", round, s.Round, s.Role)
	}
	_ = client
}

// Removing the file that says that a replica is joining changes nothing.
func TestJoiningIsNotEndedByAFile(t *testing.T) {
	c, client := startCounting(t, 3, 3, nil)
	c.agree()
	c.eventually("all have joined", func() bool { return !strings.Contains(joiningOf(c), "true") })
	for i := range c.nodes {
		c.stop(i)
	}
	for _, i := range []int{1, 2} {
		nodetest.ZeroLog(t, filepath.Join(c.cfgs[i].DataDir, datadir.RaftFile))
		c.start(i)
	}
	for _, i := range []int{1, 2} {
		c.eventually("the log is set aside", func() bool { return c.nodes[i].Status().SetAside != "" })
		c.stop(i)
		if err := os.Remove(filepath.Join(c.cfgs[i].DataDir, datadir.JoiningFile)); err != nil {
			t.Fatal(err)
		}
		c.start(i)
	}
	c.eventually("no vote", func() bool { return c.nodes[1].Status().Joining && c.nodes[2].Status().Joining })
	for _, i := range []int{1, 2} {
		if h := c.nodes[i].current().members.Hello(); h.Holding != link.LostRounds || !strictlyJoining(c.nodes[i]) {
			t.Errorf("%s would found or elect: %+v", c.cfgs[i].ID, h)
		}
	}
	_ = client
}

// strictlyJoining reports whether a node's replica refuses to vote until a leader has sent it the state.
func strictlyJoining(n *Node) bool {
	on, strictly := n.current().guards.Joining()
	return on && strictly
}

// A new cluster's first round is its bootstrap entry. A restart or a new leader adds no second one.
func TestANewClusterBeginsWithItsCharter(t *testing.T) {
	c, client := startCounting(t, 3, 1, nil)
	c.agree()
	first := c.nodes[0].machine().Status()
	if first.Cluster == (fsm.ClusterIdentity{}) || first.Rules != fsm.NewestRules {
		t.Fatalf("cluster %s under rules %d", first.Cluster, first.Rules)
	}
	for i := range c.nodes {
		c.stop(i)
	}
	for i := range c.nodes {
		c.start(i)
	}
	c.add(client, "counter", 1)
	c.agree()
	for i, n := range c.nodes {
		if s := n.machine().Status(); s.Cluster != first.Cluster {
			t.Errorf("n%d after a restart: cluster %s, want %s", i+1, s.Cluster, first.Cluster)
		}
		if rounds := c.charters(i); len(rounds) != 1 || rounds[0] != 1 {
			t.Errorf("the log of n%d has charters in rounds %v, want 1", i+1, rounds)
		}
	}
}

// charters returns the rounds of a node's log that hold a bootstrap entry.
func (c *cluster) charters(i int) (rounds []int) {
	log := c.nodes[i].current().guards.Log()
	last, err := log.LastIndex()
	round := 0
	for index := uint64(1); err == nil && index <= last; index++ {
		var entry raft.Log
		if err = log.GetLog(index, &entry); err != nil || entry.Type != raft.LogCommand {
			continue
		}
		round++
		var decoded *fsm.Round
		decoded, err = fsm.DecodeRound(entry.Data)
		if err == nil && len(decoded.Messages) > 0 && decoded.Messages[0].Kind == fsm.KindCharter {
			rounds = append(rounds, round)
		}
	}
	if err != nil {
		c.t.Fatal(err)
	}
	return rounds
}

// Clients cannot propose a bootstrap entry.
func TestClientsSendNoCharter(t *testing.T) {
	c := startCluster(t, 1, nil)
	c.leader()
	_, err := c.nodes[0].Submit(c.ctx, fsm.Charter{Cluster: fsm.ClusterIdentity{1}, Rules: fsm.Rules1}.Message())
	if OutcomeOf(err) != OutcomeRefused || err == nil {
		t.Errorf("error %v, want a refusal", err)
	}
}

// Release 77f368f refuses a peer with any other engine name, so a rolling upgrade from it depends on this one.
func TestHandshakeKeepsItsEngineName(t *testing.T) {
	c := startCluster(t, 1, nil)
	c.leader()
	if got := c.nodes[0].current().members.Hello().Engine; got != "wasmtime-44.0.0" {
		t.Errorf("the handshake names the engine %q", got)
	}
}
