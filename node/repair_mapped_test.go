package node

import (
	"bytes"
	"os"
	"runtime/pprof"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/node/internal/datadir"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// balanceWAT has a balance of 1000 at address 0, followed by pages that never change.
const balanceWAT = `(module
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (memory 4)
  (func (export "canister_init")
    (memory.fill (i32.const 0) (i32.const 7) (i32.const 262144))
    (i64.store (i32.const 0) (i64.const 1000)))
  (func $answer (export "canister_query get") (call $append (i32.const 0) (i32.const 8)) (call $reply))
  (func (export "canister_update add")
    (i64.store (i32.const 0) (i64.add (i64.load (i32.const 0)) (i64.const 1)))
    (call $answer)))`

// balanceFiles returns the page files of a node's checkpoints that begin with the initial balance.
func (c *cluster) balanceFiles(i int) []string {
	c.t.Helper()
	return slices.DeleteFunc(c.dataFiles(i, datadir.CheckpointsDir, "checkpoint-*", "*.pages"), func(path string) bool {
		content, _ := os.ReadFile(path) // a running node may have removed it
		return !bytes.HasPrefix(content, []byte("\xe8\x03\x00\x00\x00\x00\x00\x00\x07"))
	})
}

// verifiedMachines counts the state machines of this process that have verified a restored checkpoint. No status
// reports that, but each of them has a goroutine that scrubs its pages.
func verifiedMachines() int {
	var stacks strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&stacks, 2) // a Builder does not fail
	return strings.Count(stacks.String(), ".scrubPeriodically(")
}

// A bit flips in a page that the leader has mapped and verified. The restored checkpoint is gone by then, and every
// later one links to the same file, so the leader must give up all of them.
func TestLeaderRepairsAMappedPageThatChanges(t *testing.T) {
	const victim = 0
	c, client := startCounting(t, 3, 0, func(cfg *Config) {
		cfg.Tracker = "" // the default

		// The others keep their logs, so that no installed checkpoint replaces the restored one.
		if cfg.ID == "n1" {
			smallLogs(cfg)
			cfg.Wrap.Configure = func(config any) {
				if store, ok := config.(*snapshot.Config); ok {
					store.Merge = snapshot.MergeWhenAsked // a merge would rename the checkpoints
				}
			}
		}
	})
	c.installModule(client, "balance", []byte(balanceWAT))
	added := c.addUntil(client, "counter", func() bool { return len(c.balanceFiles(victim)) >= 2 })

	c.stop(victim)
	restored := c.balanceFiles(victim)
	if err := os.Chmod(restored[0], 0o644); err != nil {
		t.Fatal(err)
	}
	mapped, err := os.OpenFile(restored[0], os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer mapped.Close()
	c.start(victim)
	n := c.nodes[victim]
	c.eventually("the verification", func() bool { return verifiedMachines() > 0 })

	wasRestored := func(path string) bool { return slices.Contains(restored, path) }
	added += c.addUntil(client, "counter", func() bool {
		c.rest(victim)
		return !slices.ContainsFunc(c.balanceFiles(victim), wasRestored)
	})
	c.transferLeadership(victim)
	if _, err := n.Audit(c.ctx); err != nil {
		t.Fatal(err)
	}

	if _, err := mapped.WriteAt([]byte{0x23}, 1); err != nil { // 1000 becomes 9192
		t.Fatal(err)
	}
	if valid := c.balanceFiles(victim); len(valid) > 0 {
		t.Fatalf("%q are not links to the restored file", valid)
	}
	// On a slow host, the periodic scrub may find it first.
	if _, err := n.Audit(c.ctx); err == nil && n.Status().Restarts == 0 {
		t.Fatal("the audit passes")
	}

	// All its checkpoints share the file, so the log has none to continue from.
	c.eventually("the end of the repair", func() bool {
		s := n.Status()
		return s.State == StateFailed || s.State == StateRunning && s.SetAside != ""
	})
	c.add(client, "balance", 1)
	c.wantEverywhere(client, "balance", 1001)
	c.wantEverywhere(client, "counter", added)
	for i, n := range c.nodes {
		if _, err := n.Audit(c.ctx); err != nil || (n.Status().Restarts > 0) != (i == victim) {
			t.Errorf("%s after %d restarts: audit: %v", c.cfgs[i].ID, n.Status().Restarts, err)
		}
	}
}

// transferLeadership returns when the given node leads.
func (c *cluster) transferLeadership(to int) {
	c.t.Helper()
	id := c.cfgs[to].ID
	c.eventually(id+" leads", func() bool {
		leader := c.leader()
		if leader != to { // an election can overtake the transfer, so its error does not matter
			_ = c.nodes[leader].Raft().LeadershipTransferToServer(raft.ServerID(id), raft.ServerAddress(id)).Error()
		}
		return leader == to
	})
}
