package node

import (
	"errors"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/datadir"
	"github.com/lockstep-raft/lockstep/node/internal/nodetest"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// wantEverywhere waits until the nodes agree, and requires the same number from a canister's "get" on each.
func (c *cluster) wantEverywhere(client *Client, name string, want int) {
	c.t.Helper()
	if _, err := client.Query(c.ctx, name, "get", nil); err != nil { // the leader has applied its log
		c.t.Fatal(err)
	}
	c.agree()

	for i, address := range c.addresses() {
		r, err := client.QueryStale(c.ctx, address, fsm.Query{Canister: name, Method: "get"})
		if err != nil || nodetest.Count(r) != uint64(want) {
			c.t.Errorf("%s on %s has %d, want %d; %v", name, c.cfgs[i].ID, nodetest.Count(r), want, err)
		}
	}
}

// dataFiles returns the paths that match a pattern below a node's data folder.
func (c *cluster) dataFiles(i int, pattern ...string) []string {
	c.t.Helper()
	paths, err := filepath.Glob(filepath.Join(c.cfgs[i].DataDir, filepath.Join(pattern...)))
	if err != nil {
		c.t.Fatal(err)
	}
	return paths
}

// A replica whose log was quarantined must not help to elect a leader that lacks the entries that it had acknowledged.
func TestQuarantinedReplicaWithholdsItsVote(t *testing.T) {
	loseFolder(t, "withheld a vote", func(c *cluster, lost int) {
		damageEntries(t, c.cfgs[lost].DataDir, raft.LogCommand, 1, func(e *raft.Log) { e.Data[0] ^= 1 })
	})
}

// The guards stop a running replica for one of these reasons. A restart on the same log would only stop it again.
func TestRunningReplicaIsQuarantined(t *testing.T) {
	corrupt := &raftguard.EntryError{Index: 3, Err: errors.New("flipped")}
	for name, reason := range map[string]error{
		"corrupt entry": &raftguard.StorageError{Op: "read log entry 3", Err: corrupt},
		"lost commit":   &raftguard.LostCommitError{Leader: "n1", Index: 3, Committed: 5},
	} {
		t.Run(name, func(t *testing.T) {
			c, client := startCounting(t, 3, 5, nil)
			c.agree()
			c.eventually("all have joined", func() bool { return !strings.Contains(joiningOf(c), "true") })
			victim := c.follower()
			n := c.nodes[victim]

			n.current().fence.Stop(reason)
			c.eventually("the end of the repair", func() bool {
				s := n.Status()
				return s.State == StateFailed || s.State == StateRunning && s.Restarts > 0
			})
			if kept := c.dataFiles(victim, datadir.QuarantineDir, "*", datadir.RaftFile); len(kept) != 1 {
				t.Fatalf("quarantined logs %q, want one; %s", kept, c.describe())
			}

			s := n.Status()
			reported := s.SetAside
			for _, lost := range s.LostCommits {
				reported += lost.Reason
			}
			if strings.Count(reported, reason.Error()) != 1 {
				t.Errorf("the status reports %q, want %q once", reported, reason)
			}

			c.add(client, "counter", 1)
			c.wantEverywhere(client, "counter", 6)
			c.eventually("the replica has joined", func() bool { return !n.Status().Joining })
		})
	}
}

// The checkpoints pass the check at the start, and prove corrupt only when Raft restores them. The replica then replays
// its log if that is complete, and otherwise receives the state.
func TestStartAtWhichNoCheckpointRestores(t *testing.T) {
	for _, tc := range []struct {
		name      string
		nodes     int
		trailing  uint64
		compacted bool
	}{
		{name: "complete log", nodes: 1, trailing: 1000},
		{name: "compacted log", nodes: 3, trailing: 1, compacted: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c, client := startCounting(t, tc.nodes, 0, func(cfg *Config) {
				smallLogs(cfg)
				cfg.TrailingLogs = tc.trailing
			})
			added := c.addUntil(client, "counter", func() bool {
				return c.nodes[0].Status().Checkpoints.Count == 2 && c.cutBehind(0) == tc.compacted
			})
			c.stop(0)

			// The guards are configured between the check and the restore.
			corrupt := sync.OnceFunc(func() { damagePages(t, c.cfgs[0].DataDir) })
			c.cfgs[0].Wrap.Configure = func(config any) {
				if _, ok := config.(*raftguard.Config); ok {
					corrupt()
				}
			}
			c.start(0)

			if !strings.Contains(c.log.String(), errNoneRestored.Error()) {
				t.Error("the log does not say that no checkpoint was restored")
			}
			if s := c.nodes[0].Status(); (s.SetAside != "") != tc.compacted {
				t.Errorf("quarantine %q, want one only for a compacted log", s.SetAside)
			}
			c.add(client, "counter", 1)
			c.wantEverywhere(client, "counter", added+1)
		})
	}
}
