package node

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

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

// Bursts with rests between them each cause a checkpoint. An import must reach as far back as without them, and the
// regular checkpoints must come on time, also across restarts.
func TestMappingsLeaveTheWayBack(t *testing.T) {
	const every = 16
	c := startCluster(t, 1, func(cfg *Config) {
		mapQuickly(cfg)
		cfg.MapState, cfg.CheckpointEvery, cfg.TrailingLogs = "on", every, 1
	})
	client := c.client()
	c.installModule(client, "dirty", []byte(dirtyWAT))

	var regular []uint64 // their log indexes
	for burst := 0; len(regular) < 3; burst++ {
		if burst == 3*every {
			t.Fatalf("after %d bursts, the regular checkpoints are %v", burst, regular)
		}
		c.add(client, "dirty", 1)
		c.eventually("the mapping", func() bool {
			pages := c.nodes[0].machine().Status().Pages
			return pages.Live == pages.Files
		})

		index, _ := c.nodes[0].current().checkpointer.newestIndexes()
		if index > 0 && !slices.Contains(regular, index) {
			regular = append(regular, index)
		}
		first := uint64(1)
		if len(regular) > 1 {
			first = regular[len(regular)-2]
		}
		if got, count := c.logBegins(0), c.nodes[0].Status().Checkpoints.Count; got != first || count > 3 {
			t.Fatalf("with the regular checkpoints %v, the log begins at %d, and %d are kept", regular, got, count)
		}

		// A restart also resets the wait, which each mapping doubles.
		c.stop(0)
		c.start(0)
	}
}

// The rounds before an optional checkpoint count against the log's budget, also after a restart from it.
func TestRestartKeepsTheLogsBudget(t *testing.T) {
	const budget = 64 << 10
	c := startCluster(t, 1, func(cfg *Config) {
		cfg.MapState, cfg.CheckpointEvery, cfg.CheckpointByBytes, cfg.LogBytes = "off", 1000, true, budget
	})
	client := c.client()
	c.installModule(client, "dirty", []byte(dirtyWAT))
	send := func() {
		if _, err := client.Update(c.ctx, "dirty", "add", make([]byte, budget*2/3)); err != nil {
			t.Fatal(err)
		}
	}

	send()
	if err := c.nodes[0].current().checkpointer.takeOptional(); err != nil { // no other is due meanwhile
		t.Fatal(err)
	}
	c.stop(0)
	c.start(0)
	send()
	c.eventually("a regular checkpoint", func() bool {
		regular, _ := c.nodes[0].current().checkpointer.newestIndexes()
		return regular > 0
	})
}

// dirtyWAT writes all its pages in each update.
const dirtyWAT = `(module
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (memory 4)
  (func (export "canister_update add")
    (memory.fill (i32.const 0) (i32.add (i32.load8_u (i32.const 0)) (i32.const 1)) (i32.const 262144))
    (call $append (i32.const 0) (i32.const 8))
    (call $reply)))`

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
	isLogged := regexp.MustCompile(`level=(WARN|ERROR).*(checkpoint|snapshot)`).MatchString(c.log.String())
	if s := c.nodes[0].Status().Checkpoints; s.Failed > 0 || s.Failure != "" || isLogged {
		t.Errorf("an optional checkpoint alarms the operator: %+v; in the log: %v", s, isLogged)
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
