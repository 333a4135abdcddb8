package node

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/node/link"
)

// told makes a node be told of these members only.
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

// A cluster of one is not continued as one of three: its replica is refused with both lists, and its data stays. The other two begin a cluster of their own.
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
		if !errors.As(err, &refusal) || !strings.Contains(err.Error(), "members n1, and this node was told of n1, n2, n3") ||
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
	if r, err := alone.Query(c.ctx, "counter", "get", nil); err != nil || count(r) != 5 {
		t.Errorf("count %d, want 5; %v", count(r), err)
	}
}

// Two replicas are told of three members, and three of five. One group at most begins: there are never two leaders.
func TestTwoListsMakeOneCluster(t *testing.T) {
	for name, order := range map[string][]int{"three first": {0, 1, 2, 3, 4}, "five first": {2, 3, 4, 0, 1}, "mixed": {0, 2, 3, 1, 4}} {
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

// Two of three replicas lose their disks while the third is down, and begin a new cluster. The third keeps what it has, and both sides say why.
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
		zeroLog(t, c.cfgs[i].DataDir)
		c.start(i)
	}
	for _, i := range []int{1, 2} {
		c.eventually("the log is set aside", func() bool { return c.nodes[i].Status().SetAside != "" })
		c.stop(i)
		if err := os.Remove(filepath.Join(c.cfgs[i].DataDir, joiningFile)); err != nil {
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

func TestFounderDecides(t *testing.T) {
	own := link.Hello{Cluster: "c", From: "n1", Members: []string{"n1", "n2", "n3"}}
	hello := func(change func(*link.Hello)) heard {
		h := own
		change(&h)
		return heard{hello: &h}
	}
	refused := func(h heard, why string) heard {
		h.err = &link.RefusedError{Reason: why}
		return h
	}
	fresh := hello(func(*link.Hello) {})
	for name, tc := range map[string]struct {
		n2, n3 heard
		want   foundingStep
		why    string
	}{
		"nobody answers":    {want: stepWait, why: "no answer from n2, n3: the cluster begins when a majority of n1, n2, n3 is there"},
		"a majority is new": {n2: fresh, want: stepFound},
		"all are new":       {n2: fresh, n3: fresh, want: stepFound},
		"one has founded":   {n2: hello(func(h *link.Hello) { h.Holding = link.HoldsMembers }), want: stepFound},
		"one has rounds":    {n2: fresh, n3: hello(func(h *link.Hello) { h.Holding = link.HoldsRounds }), want: stepJoin, why: "node n3"},
		"one had rounds":    {n2: fresh, n3: hello(func(h *link.Hello) { h.Holding = link.LostRounds }), want: stepJoin, why: "node n3"},
		"another list":      {n2: fresh, n3: refused(hello(func(h *link.Hello) { h.Members = []string{"n1", "n3"} }), "lists"), want: stepWait, why: "lists"},
		"another program":   {n2: refused(hello(func(h *link.Hello) { h.Engine = "x" }), "engines"), want: stepWait, why: "n2 (engines)"},
		"another cluster":   {n2: fresh, n3: refused(hello(func(h *link.Hello) { h.Cluster, h.Members = "d", nil }), "names"), want: stepFound},
		"an older program":  {n2: refused(heard{}, "version"), want: stepWait, why: "n2 (version)"},
	} {
		f := &founder{members: own.Members, self: "n1", known: link.NewAcquaintances(own, nil), logger: slog.New(slog.DiscardHandler)}
		step, why := f.decide(map[string]heard{"n2": tc.n2, "n3": tc.n3})
		if step != tc.want || !strings.Contains(why, tc.why) {
			t.Errorf("%s: %d, %q", name, step, why)
		}
	}
}

// A member that was told of other members may have begun their cluster. Its silence afterwards, as in a restart, does not undo that.
func TestFounderRemembersAnotherList(t *testing.T) {
	three := []string{"n1", "n2", "n3"}
	known := link.NewAcquaintances(link.Hello{Cluster: "c", From: "n1", Members: three}, func(link.Mismatch) {})
	f := &founder{members: three, self: "n1", known: known}
	onlyN2 := map[string]heard{"n2": {hello: &link.Hello{Cluster: "c", From: "n2", Members: three}}}

	known.Judge(&link.Hello{Cluster: "c", From: "n3", Members: []string{"n1", "n2", "n3", "n4", "n5"}})
	if step, why := f.decide(onlyN2); step != stepWait || !strings.Contains(why, "node n3 was told of the members n1, n2, n3, n4, n5") {
		t.Errorf("n3 is silent after another list: step %d, %q", step, why)
	}
	// n2 has never heard n3, and has begun. It gets no majority if n3 has begun too.
	begun := map[string]heard{"n2": {hello: &link.Hello{Cluster: "c", From: "n2", Members: three, Holding: link.HoldsMembers}}}
	for holding, want := range map[link.Holding]foundingStep{link.HoldsNothing: stepFound, link.HoldsMembers: stepWait, link.HoldsRounds: stepWait} {
		known.Judge(&link.Hello{Cluster: "c", From: "n3", Members: []string{"n3", "n4"}, Holding: holding})
		if step, why := f.decide(begun); step != want {
			t.Errorf("n2 has begun, and n3 holds %d: step %d, %q", holding, step, why)
		}
	}
	known.Judge(&link.Hello{Cluster: "c", From: "n3", Members: three})
	if step, why := f.decide(onlyN2); step != stepFound {
		t.Errorf("n3 is silent after the same list: step %d, %q", step, why)
	}
}

// strictlyJoining reports whether a node's replica votes for nobody before a leader has sent it the state.
func strictlyJoining(n *Node) bool {
	on, strictly := n.current().guards.Joining()
	return on && strictly
}
