package node

import (
	"path/filepath"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/logstore"
)

// The configuration chooses the store of a new log only. Replicas with different stores are one cluster.
func TestALogKeepsItsStore(t *testing.T) {
	c, client := startCounting(t, 2, 3, func(cfg *Config) { cfg.LogStore = map[string]string{"n2": "wal"}[cfg.ID] })
	c.agree()
	c.cfgs[0].LogStore, c.cfgs[1].LogStore = "wal", "bolt"
	for i, want := range []logstore.Kind{logstore.Bolt, logstore.WAL} {
		c.stop(i)
		c.start(i)
		if got := logstore.KindOf(filepath.Join(c.cfgs[i].DataDir, raftFile)); got != want {
			t.Errorf("replica %d has the store %s, want %s", i+1, got, want)
		}
	}
	if r, err := client.Query(c.ctx, "counter", "get", nil); err != nil || count(r) != 3 {
		t.Errorf("%+v, %v", r, err)
	}
}

// An older program would take the new log file for damage. So an old folder that gets one says so first.
func TestANewLogRaisesTheFormat(t *testing.T) {
	for kind, want := range map[logstore.Kind]int{logstore.Bolt: releasedFormat, logstore.WAL: dataFormat} {
		d, err := openDataDir(t.TempDir(), identity{Format: releasedFormat, Cluster: "c", Node: "n"})
		if err != nil {
			t.Fatal(err)
		}
		defer d.close()
		for _, asked := range []logstore.Kind{kind, logstore.WAL} {
			if log, err := d.openLog(asked); err != nil || log.Close() != nil || d.says().Format != want {
				t.Errorf("made as %s, opened as %s: format %d, %v", kind, asked, d.says().Format, err)
			}
		}
	}
}
