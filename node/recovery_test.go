package node

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/datadir"
	"github.com/lockstep-raft/lockstep/node/internal/nodetest"
	"github.com/lockstep-raft/lockstep/node/internal/statesync"
	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// A partitioned leader with uncommitted entries returns after the others have compacted their logs past the point of
// divergence. hashicorp/raft would send it the same checkpoint forever (upstream issue 697).
func TestDeposedLeaderCutsItsLog(t *testing.T) {
	c, client := startCounting(t, 3, 3, smallLogs)
	c.votersAre(0, 1, 2) // a joining replica cannot help to elect the next leader
	old := c.leader()
	term := c.nodes[old].Status().Term
	c.stop(old)
	appendUncommitted(t, filepath.Join(c.cfgs[old].DataDir, datadir.RaftFile), term, 200)

	c.add(client, "counter", 33)
	c.addUntil(client, "counter", func() bool { return c.cutBehind(20) }) // what the old leader needs is gone
	c.start(old)
	c.eventually("the log cut", func() bool {
		return c.nodes[old].Status().Restarts == 1 && c.nodes[old].Status().State == StateRunning
	})
	c.add(client, "counter", 1)
	c.agree()
	if n := c.nodes[old].Status().Restarts; n != 1 {
		t.Errorf("the replica restarted %d times, want once", n)
	}
	c.eventually("a checkpoint installed", func() bool { return c.nodes[old].current().installedAt.Load() > 0 })
}

// appendUncommitted appends entries of a term to a log, as a partitioned leader would.
func appendUncommitted(t *testing.T, path string, term uint64, n int) {
	t.Helper()
	disk, err := logstore.Open(path, logstore.WAL)
	if err != nil {
		t.Fatal(err)
	}
	last, err := disk.LastIndex()
	if err != nil {
		t.Fatal(err)
	}
	round, err := (&fsm.Round{Time: 1}).Encode()
	if err != nil {
		t.Fatal(err)
	}
	var entries []*raft.Log
	for i := range n {
		entries = append(entries, &raft.Log{
			Index: last + 1 + uint64(i), Term: term, Type: raft.LogCommand, Data: round,
		})
	}
	if err := errors.Join(raftguard.CheckedLog(disk).StoreLogs(entries), disk.Close()); err != nil {
		t.Fatal(err)
	}
}

// A checkpoint that is delivered late must not take the replica back. The test sends one itself, as the leader.
func TestLateCheckpointChangesNothing(t *testing.T) {
	c, client := startCounting(t, 3, 6, func(cfg *Config) { cfg.CheckpointEvery = 5 })
	leader := c.leader()
	victim := c.follower()
	var metas []*raft.SnapshotMeta
	c.eventually("a checkpoint", func() bool {
		metas, _ = c.nodes[leader].current().checkpoints.List()
		return len(metas) > 0
	})
	meta, reader, err := c.nodes[leader].current().checkpoints.Open(metas[0].ID)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	c.add(client, "counter", 10)
	c.agree()
	before := c.nodes[victim].Status()

	network := c.posingAs(leader)
	defer network.Close()
	sender := statesync.New(network, nil, &statesync.History{}, c.cfgs[leader].PeerTimeout)
	request := &raft.InstallSnapshotRequest{
		SnapshotVersion: meta.Version, Term: before.Term, LastLogIndex: meta.Index, LastLogTerm: meta.Term,
		Size: meta.Size,
	}
	var response raft.InstallSnapshotResponse
	if err := sender.Send(raft.ServerAddress(c.cfgs[victim].ID), request, &response, reader); err != nil ||
		!response.Success {
		t.Fatalf("late checkpoint: %+v, %v", response, err)
	}
	if after := c.nodes[victim].Status(); after.Round < before.Round || after.Index < before.Index ||
		after.State != StateRunning {
		t.Errorf("the late checkpoint took the replica from round %d to %d (%s)",
			before.Round, after.Round, after.State)
	}
	c.add(client, "counter", 1)
	c.agree()
}

// A replica whose folder was lost must not help to elect a leader that lacks what it had acknowledged.
func TestNewFolderWithholdsItsVote(t *testing.T) {
	loseFolder(t, "withheld a vote", func(c *cluster, lost int) { c.wipe(lost) })
}

// A replica that has recovered only part of what it acknowledged must not be elected by a replica with even less.
func TestJoiningReplicaDoesNotStand(t *testing.T) {
	loseFolder(t, "did not stand for election", func(c *cluster, lost int) {
		// As if it had been wiped, and stopped while the leader was sending it what there is.
		if err := os.WriteFile(filepath.Join(c.cfgs[lost].DataDir, datadir.JoiningFile), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	})
}

// loseFolder corrupts one of the two replicas that hold the acknowledged entries, and starts it with the third while
// the other is down. It must say why neither leads. When the other returns, nothing is lost and the corrupted replica
// votes again.
func loseFolder(t *testing.T, says string, harm func(c *cluster, lost int)) {
	t.Helper()
	c, client := startCounting(t, 3, 1, nil)
	c.agree()
	leader := c.leader()
	lost, behind := (leader+1)%3, (leader+2)%3
	c.eventually("all have joined", func() bool { return !strings.Contains(joiningOf(c), "true") })
	c.stop(behind)
	c.add(client, "counter", 5) // acknowledged by the leader and the one that will be lost
	c.stop(leader)
	c.stop(lost)
	harm(c, lost)
	c.start(lost)
	c.start(behind)
	c.eventually("no vote", func() bool { return strings.Contains(c.log.String(), says) })
	for _, i := range []int{lost, behind} {
		if s := c.nodes[i].Status(); s.Role == "leader" {
			t.Fatalf("%s was elected, and lacks what was acknowledged or may", s.Node)
		}
	}
	c.start(leader)
	r, err := client.Query(c.ctx, "counter", "get", nil)
	if err != nil || nodetest.Count(r) != 6 {
		t.Errorf("count %d, want 6; %v", nodetest.Count(r), err)
	}
	c.agree()
	c.eventually("the folder has joined", func() bool { return !strings.Contains(joiningOf(c), "true") })
	c.stop(leader)
	c.add(client, "counter", 1) // now it votes or leads again
}

// A single-member cluster has nothing to join. It leads at once, even if its first start was interrupted while it was
// marked as joining.
func TestSingleReplicaDoesNotJoin(t *testing.T) {
	c, client := startCounting(t, 1, 3, nil)
	c.stop(0)
	marker := filepath.Join(c.cfgs[0].DataDir, datadir.JoiningFile)
	if err := os.WriteFile(marker, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	c.start(0)
	c.add(client, "counter", 1)
	if _, err := os.Stat(marker); !errors.Is(err, fs.ErrNotExist) {
		t.Error(err)
	}
}

// joiningOf reports which nodes are joining.
func joiningOf(c *cluster) string {
	var out []string
	for _, cfg := range c.cfgs {
		_, err := os.Stat(filepath.Join(cfg.DataDir, datadir.JoiningFile))
		out = append(out, fmt.Sprint(cfg.ID, " ", err == nil))
	}
	return strings.Join(out, ", ")
}

// The replicas that elected a cluster's first leader have joined before its first entry is stored.
func TestFollowersOfTheFirstLeaderHaveJoined(t *testing.T) {
	var c *cluster
	var early atomic.Int32
	c = startCluster(t, 3, func(cfg *Config) {
		dir := &datadir.Dir{Path: cfg.DataDir}
		cfg.Wrap.Logs = func(under raft.LogStore) raft.LogStore {
			return &watchedStore{LogStore: under, storing: func(logs []*raft.Log) {
				on, err := dir.Joining()
				if len(logs) > 0 && logs[0].Index == 2 && (on || err != nil) {
					early.Add(1)
				}
			}}
		}
	})
	c.leader()
	c.eventually("all have joined", func() bool { return !strings.Contains(joiningOf(c), "true") })
	// The leader itself may be a moment late, and one follower may not have been asked.
	if n := early.Load(); n > 2 {
		t.Errorf("%d of 3 replicas were joining when the first entry came", n)
	}
}

// watchedStore reports entries before they are stored.
type watchedStore struct {
	raft.LogStore
	storing func([]*raft.Log)
}

func (s *watchedStore) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

func (s *watchedStore) StoreLogs(logs []*raft.Log) error {
	s.storing(logs)
	return s.LogStore.StoreLogs(logs)
}
