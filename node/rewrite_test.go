package node

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/layout"
)

// The leader's mapped file is written again with its own bytes, which undoes its later writes in memory.
func TestLeaderStopsWhenItsCheckpointIsWrittenAgain(t *testing.T) {
	for name, nodes := range map[string]int{"alone": 1, "with followers": 3} {
		t.Run(name, func(t *testing.T) {
			c := startCluster(t, nodes, func(cfg *Config) {
				mapQuickly(cfg)
				cfg.MapState = "on"
			})
			client := c.client()
			c.installModule(client, "balance", []byte(balanceWAT))
			for i := range nodes {
				c.eventually("the mapping", func() bool { return c.isMapped(i) })
			}
			c.add(client, "balance", 10) // one page is too little for another mapping

			victim := c.leader()
			path := c.balanceFiles(victim)[0]
			content, err := os.ReadFile(path)
			if err := errors.Join(err, os.Chmod(path, 0o644), os.WriteFile(path, content, 0)); err != nil {
				t.Fatal(err)
			}
			add := fsm.Message{Kind: fsm.KindUpdate, Canister: "balance", Method: "add"}
			if r, err := c.nodes[victim].Submit(c.ctx, add); err == nil {
				t.Fatalf("the replica answers with %q", r.Reply)
			}

			c.ended(victim)
			s := c.nodes[victim].Status()
			quarantined := c.dataFiles(victim, layout.CheckpointsDir, layout.QuarantinePrefix+"*")
			if s.State != StateFailed || !strings.Contains(s.Reason, "overwritten") || len(quarantined) > 0 {
				t.Errorf("it is %s: %s; it has quarantined %q", s.State, s.Reason, quarantined)
			}

			// The call that was not answered is in the log.
			c.stop(victim)
			c.start(victim)
			c.wantEverywhere(client, "balance", 1011)
		})
	}
}

// A supervisor restarts the replica while the copy is still under way, so it quarantines all its checkpoints.
func TestSingleReplicaStartsOnceItsCheckpointIsWhole(t *testing.T) {
	c := startCluster(t, 1, smallLogs)
	client := c.client()
	c.installModule(client, "balance", []byte(balanceWAT))
	added := c.addUntil(client, "balance", func() bool { return c.logBegins(0) > 1 })
	c.stop(0)

	files := map[*os.File][]byte{}
	for _, path := range c.dataFiles(0, layout.CheckpointsDir, layout.CheckpointPrefix+"*", "*.pages") {
		content, errRead := os.ReadFile(path)
		errMode := os.Chmod(path, 0o644)
		file, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err := errors.Join(errRead, errMode, err); err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		files[file] = content
	}
	for file := range files {
		if err := file.Truncate(0); err != nil {
			t.Fatal(err)
		}
	}

	for range 2 { // the second start finds them in quarantine
		if n, err := Start(c.cfgs[0]); err == nil {
			t.Fatalf("it starts with empty files: %v", n.Stop())
		} else if !strings.Contains(err.Error(), "start it again once that has ended") {
			t.Errorf("it advises: %v", err)
		}
	}
	for file, content := range files {
		if _, err := file.WriteAt(content, 0); err != nil {
			t.Fatal(err)
		}
	}
	c.start(0)
	c.wantEverywhere(client, "balance", 1000+added)
}
