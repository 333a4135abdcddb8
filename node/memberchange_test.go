package node

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

// newcomer returns the configuration of a new node that knows only one member, and the change that adds it.
func (c *cluster) newcomer(knows int) (int, MemberChange) {
	cfg, self := c.cfgs[0], Peer{ID: fmt.Sprintf("n%d", len(c.cfgs)+1), Raft: reserve(c.t), HTTP: reserve(c.t)}
	cfg.ID, cfg.DataDir, cfg.Peers = self.ID, filepath.Join(c.t.TempDir(), self.ID), []Peer{self, c.cfgs[knows].self()}
	c.cfgs, c.nodes = append(c.cfgs, cfg), append(c.nodes, nil)
	return len(c.cfgs) - 1, MemberChange{Action: "add", ID: self.ID, Raft: self.Raft, HTTP: self.HTTP}
}

// change starts a membership change. An attempt whose response was lost may already have completed it.
func (c *cluster) change(client *Client, change MemberChange) {
	c.t.Helper()
	var failed *CallError
	if _, err := client.ChangeMembers(c.ctx, change); err != nil &&
		!(errors.As(err, &failed) && failed.Outcome == OutcomeUnknown) {
		c.t.Fatal(err)
	}
}

func (c *cluster) refuses(client *Client, change MemberChange, reason string) {
	c.t.Helper()
	var failed *CallError
	if _, err := client.ChangeMembers(c.ctx, change); !errors.As(err, &failed) || failed.Code != http.StatusConflict ||
		!strings.Contains(failed.Reason, reason) {
		c.t.Fatalf("%+v: %v, want a refusal with %q", change, err, reason)
	}
}

// votersAre waits until all running members have joined and know of these voters, and of no change.
func (c *cluster) votersAre(places ...int) {
	c.t.Helper()
	var want []string
	for _, i := range slices.Sorted(slices.Values(places)) {
		want = append(want, c.cfgs[i].ID)
	}
	c.eventually(fmt.Sprint("the voters ", want), func() bool {
		return !slices.ContainsFunc(places, func(i int) bool {
			if c.nodes[i] == nil {
				return false
			}
			now := c.nodes[i].peers.Roster()
			_, busy := now.Changing()
			return busy || !slices.Equal(now.Voters(), want) || c.nodes[i].Status().Joining
		})
	})
}

// countsAt asks through one node.
func (c *cluster) countsAt(i int, want uint64) {
	c.t.Helper()
	client, err := NewClient(ClientConfig{Addresses: []string{c.cfgs[i].self().HTTP}})
	if err != nil {
		c.t.Fatal(err)
	}
	defer client.Close()
	if r, err := client.Query(c.ctx, "counter", "get", nil); err != nil || len(r.Reply) != 8 ||
		binary.LittleEndian.Uint64(r.Reply) != want {
		c.t.Fatalf("the counter is %v, %v; want %d", r.Reply, err, want)
	}
}

// The leader that took the request is gone before the new replica starts, and the log is cut. Then all start with
// their old flags, and a majority needs the new one.
func TestAddedMemberOutlastsLeaderAndFlags(t *testing.T) {
	t.Parallel()
	c, client := startCounting(t, 3, 12, func(cfg *Config) { cfg.CheckpointEvery, cfg.TrailingLogs = 4, 2 })
	c.votersAre(0, 1, 2)
	first := c.leader()
	n4, add := c.newcomer((first + 1) % 3)
	c.change(client, add)
	c.refuses(client, MemberChange{Action: "replace", ID: "n1"}, "n4 is joining")
	c.stop(first)
	count := 13 + uint64(c.addUntil(client, "counter", func() bool { return c.cutBehind(1) }))
	c.add(client, "counter", 1) // two of four would be no majority
	c.start(n4)
	c.votersAre(0, 1, 2, n4)
	if c.nodes[n4].Status().Installed == 0 {
		t.Error("the new replica was sent no checkpoint")
	}
	for i := range c.nodes {
		c.stop(i)
	}
	for i := range c.nodes {
		if i != first {
			c.start(i)
		}
	}
	c.countsAt(n4, count)
	c.wipe(first)
	c.start(first)
	c.votersAre(0, 1, 2, n4)
	c.agree()
}

// A replica that was down learns of its removal from the others, and a removed leader transfers leadership. Both still
// know it when restarted alone.
func TestRemovedMembersAreTold(t *testing.T) {
	t.Parallel()
	c, client := startCounting(t, 3, 3, nil)
	c.votersAre(0, 1, 2)
	removed := func(i int) {
		c.eventually("it knows that it was removed", func() bool { return c.nodes[i].Status().State == StateRemoved })
	}
	c.stop(2)
	c.refuses(client, MemberChange{Action: "remove", ID: "n1"}, "n3 does not answer")
	c.change(client, MemberChange{Action: "remove", ID: "n3"})
	c.votersAre(0, 1)
	leader := c.leader()
	last := 1 - leader
	c.change(client, MemberChange{Action: "remove", ID: c.cfgs[leader].ID})
	removed(leader)
	c.start(2)
	removed(2)
	c.add(client, "counter", 1)
	c.refuses(client, MemberChange{Action: "remove", ID: c.cfgs[last].ID}, "only voter")
	for i := range c.nodes {
		c.stop(i)
	}
	c.start(2)
	if _, err := c.nodes[2].serving(); err == nil || !strings.Contains(err.Error(), "n3 is removed") {
		t.Errorf("a removed replica serves: %v", err)
	}
	c.start(last)
	self := c.cfgs[2].self()
	c.change(client, MemberChange{Action: "add", ID: "n3", Raft: self.Raft, HTTP: self.HTTP})
	c.votersAre(last, 2)
	c.countsAt(2, 4)
}

// heldLog blocks writes until it is released.
type heldLog struct {
	raft.LogStore
	until <-chan struct{}
}

func (l heldLog) StoreLogs(entries []*raft.Log) error {
	<-l.until
	return l.LogStore.StoreLogs(entries)
}

// Nobody has announced the new disk, and three of the other four would be a majority: only the rule refuses.
func TestNoReplacementWhileADiskIsNew(t *testing.T) {
	t.Parallel()
	c, client := startCounting(t, 5, 1, nil)
	c.votersAre(0, 1, 2, 3, 4)
	c.stop(4)
	c.wipe(4)
	held, letGo := context.WithCancel(c.ctx)
	defer letGo()
	c.cfgs[4].Wrap.Logs = func(l raft.LogStore) raft.LogStore { return heldLog{l, held.Done()} }
	c.start(4)
	for _, action := range []string{"replace", "remove", "demote"} {
		c.refuses(client, MemberChange{Action: action, ID: "n1"}, "n5 is joining")
	}
	letGo()
	c.votersAre(0, 1, 2, 3, 4)
	c.change(client, MemberChange{Action: "replace", ID: "n1"})
	c.eventually("n1 has no vote, and is waited for", func() bool {
		report, err := client.Members(c.ctx)
		return err == nil && !report.Members[0].Voter && strings.Contains(report.Waits, "old disk")
	})
	c.stop(0)
	c.wipe(0)
	c.start(0)
	c.votersAre(0, 1, 2, 3, 4)
	c.agree()
}

// In the end no initial member is left. The last newcomer is started before it is added.
func TestAllFoundersAreReplaced(t *testing.T) {
	t.Parallel()
	c, client := startCounting(t, 1, 5, nil)
	n2, change := c.newcomer(0)
	change.Action, change.Old = "replace", "n1"
	c.change(client, change)
	c.start(n2)
	c.votersAre(n2)
	c.stop(0)
	n3, add := c.newcomer(n2)
	c.start(n3)
	c.eventually("n3 says what to do", func() bool {
		return strings.Contains(c.nodes[n3].Status().Founding, "cluster member add n3="+add.Raft)
	})
	if _, err := c.nodes[n2].ChangeMembers(c.ctx, add); err != nil {
		t.Fatal(err)
	}
	c.votersAre(n2, n3)
	c.countsAt(n3, 5)
}

// Both the replica and the leader say why it does not get in. After the move the others find it, in spite of their
// flags.
func TestMovedMemberIsToldAndGetsIn(t *testing.T) {
	t.Parallel()
	c, client := startCounting(t, 3, 1, nil)
	c.votersAre(0, 1, 2)
	move := MemberChange{Action: "move", ID: "n3", Raft: reserve(t), HTTP: reserve(t)}
	c.refuses(client, move, "n3 still runs")
	c.stop(2)
	c.add(client, "counter", 1)
	c.cfgs[2].Peers = append(slices.Clone(c.cfgs[2].Peers[:2]), Peer{ID: "n3", Raft: move.Raft, HTTP: move.HTTP})
	c.start(2)
	told := func(i int) bool {
		return strings.Contains(fmt.Sprint(c.nodes[i].Status().Misplaced),
			"cluster member move n3="+move.Raft+","+move.HTTP)
	}
	c.eventually("both are told", func() bool { return told(2) && told(c.leader()) })
	c.change(client, move)
	c.countsAt(2, 2)
	c.stop(0)
	c.stop(1)
	c.start(0)
	c.add(client, "counter", 1)
	c.countsAt(2, 3)
}
