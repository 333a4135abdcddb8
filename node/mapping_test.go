package node

import (
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// mapQuickly makes a node map the memory of balanceWAT, as far as its MapState allows.
func mapQuickly(cfg *Config) {
	cfg.Tracker, cfg.MapBytes, cfg.MapQuiet = "", 128<<10, 30*time.Millisecond
}

func (c *cluster) isMapped(i int) bool {
	m := c.nodes[i].machine()
	return m != nil && m.Status().Pages.Files > 0
}

func TestWhichReplicasMap(t *testing.T) {
	for _, tc := range []struct {
		state  string
		voters int
		above  uint64
	}{
		{"", 3, defaultMapBytes},
		{"auto", 2, math.MaxUint64},
		{"on", 1, 0},
		{"off", 3, math.MaxUint64},
	} {
		cfg := Config{ID: "a", DataDir: "data", MapState: tc.state}
		for i := range tc.voters {
			cfg.Peers = append(cfg.Peers, Peer{ID: string(rune('a' + i))})
		}
		r := &replica{resources: &resources{cfg: cfg, peers: cfg.initialPeers()}, parts: &Parts{Outcalls: new(fsm.Machine)}}

		above := uint64(math.MaxUint64)
		if m := newMapper(r); m != nil {
			above = m.above()
		}
		if above != tc.above {
			t.Errorf("%q with %d voters: maps above %d bytes, want %d", tc.state, tc.voters, above, tc.above)
		}
	}
}

// A checkpoint that is not due must not fill the disk, on which the log may be too.
func TestNoCheckpointForAMappingWithoutRoom(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, layout.CheckpointsDir), 0o755); err != nil {
		t.Fatal(err)
	}
	c := &checkpointer{mapper: &mapper{cfg: &Config{DataDir: dir}}}
	if _, err := c.takeForMapping(fsm.Footprint{Large: 1 << 60}); err == nil || !strings.Contains(err.Error(), "free") {
		t.Errorf("got %v, want a lack of space", err)
	}
}

// The leader has never been restarted, and a bit flips in a page that it has mapped from its own checkpoint.
func TestLeaderRepairsAPageOfAQuietState(t *testing.T) {
	c := startCluster(t, 3, mapQuickly)
	client := c.client()
	c.installModule(client, "balance", []byte(balanceWAT))
	c.eventually("the mappings", func() bool { return c.isMapped(0) && c.isMapped(1) && c.isMapped(2) })

	victim := c.leader()
	path := c.balanceFiles(victim)[0]
	if err := os.Chmod(path, 0o644); err != nil {
		t.Fatal(err)
	}
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if _, err := file.WriteAt([]byte{0x23}, 1); err != nil { // 1000 becomes 9192
		t.Fatal(err)
	}

	n := c.nodes[victim]
	if _, err := n.Audit(c.ctx); err == nil && n.Status().Restarts == 0 {
		t.Fatal("the audit passes")
	}
	c.eventually("the repair", func() bool { s := n.Status(); return s.Restarts > 0 && s.State != StateRepairing })
	c.add(client, "balance", 1)
	c.wantEverywhere(client, "balance", 1001)
	for i, n := range c.nodes {
		if s := n.Status(); (s.Corruption != "") != (i == victim) {
			t.Errorf("%s after %d restarts reports the corruption %q", s.Node, s.Restarts, s.Corruption)
		}
	}
}

// fullDisk is a file system that creates no files while full is set.
type fullDisk struct {
	snapshot.OS
	full *atomic.Bool
}

func (d fullDisk) Create(path string) (snapshot.File, error) {
	if d.full.Load() {
		return nil, syscall.ENOSPC
	}
	return d.OS.Create(path)
}

func TestAFullDiskPostponesTheMapping(t *testing.T) {
	var full atomic.Bool
	full.Store(true)
	c := startCluster(t, 1, func(cfg *Config) {
		mapQuickly(cfg)
		cfg.MapState = "on"
		cfg.Wrap.Configure = func(config any) {
			if store, ok := config.(*snapshot.Config); ok {
				store.FS = fullDisk{full: &full}
			}
		}
	})
	client := c.client()
	c.installModule(client, "balance", []byte(balanceWAT))
	c.eventually("a failure", func() bool { return strings.Contains(c.log.String(), "mapping of the state postponed") })
	if c.add(client, "balance", 1); c.isMapped(0) {
		t.Error("the state is mapped without a checkpoint")
	}

	full.Store(false)
	c.eventually("the mapping", func() bool { return c.isMapped(0) })
	c.wantEverywhere(client, "balance", 1001)
	if s := c.nodes[0].Status(); s.Restarts > 0 || s.Checkpoints.Failure != "" {
		t.Errorf("%d restarts, and the failure %q", s.Restarts, s.Checkpoints.Failure)
	}
}

func TestOnlyOwnModuleFoldersAreBounded(t *testing.T) {
	local, other := t.TempDir(), t.TempDir()
	if err := os.WriteFile(filepath.Join(local, layout.ClusterFile), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		data, cache string
		bounded     bool
	}{
		{other + "/n1", "", true},
		{local + "/n1/", local + "/modules", true},
		{local + "/n1", other + "/modules", false},
		{other + "/n1", other + "/modules", false},
	} {
		if got := unusedCacheBytes(&Config{DataDir: tc.data, ModuleCache: tc.cache}); (got > 0) != tc.bounded {
			t.Errorf("data in %s, cache in %q: a bound of %d bytes", tc.data, tc.cache, got)
		}
	}
}

func TestOnlyARealReplicaReadsTheHostsMemory(t *testing.T) {
	for _, dir := range []string{"", "data"} {
		cfg := Config{DataDir: dir, MapState: "on"}
		m := newMapper(&replica{resources: &resources{cfg: cfg}, parts: &Parts{Outcalls: new(fsm.Machine)}})
		if (m.policy.HostMemory > 0) != (dir != "") {
			t.Errorf("with the data folder %q, the host has %d bytes", dir, m.policy.HostMemory)
		}
	}
}
