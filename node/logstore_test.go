package node

import (
	"path/filepath"
	"testing"

	"github.com/lockstep-raft/lockstep/node/internal/datadir"
	"github.com/lockstep-raft/lockstep/node/internal/nodetest"
	"github.com/lockstep-raft/lockstep/node/logstore"
)

// The configuration chooses the store of a new log only. Replicas with different stores are one cluster.
func TestALogKeepsItsStore(t *testing.T) {
	c, client := startCounting(t, 2, 3, func(cfg *Config) { cfg.LogStore = map[string]string{"n2": "wal"}[cfg.ID] })
	c.agree()
	c.cfgs[0].LogStore, c.cfgs[1].LogStore = "wal", "bolt"
	for i, want := range []logstore.Kind{logstore.Bolt, logstore.WAL} {
		c.stop(i)
		c.start(i)
		if got := logstore.KindOf(filepath.Join(c.cfgs[i].DataDir, datadir.RaftFile)); got != want {
			t.Errorf("replica %d has the store %s, want %s", i+1, got, want)
		}
	}
	if r, err := client.Query(c.ctx, "counter", "get", nil); err != nil || nodetest.Count(r) != 3 {
		t.Errorf("%+v, %v", r, err)
	}
}
