package node

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/node/internal/datadir"
)

// sizedCheckpoints lists one checkpoint of a size.
type sizedCheckpoints struct {
	Checkpoints
	size int64
}

func (s sizedCheckpoints) List() ([]*raft.SnapshotMeta, error) {
	return []*raft.SnapshotMeta{{Size: s.size}}, nil
}

func TestLogBudget(t *testing.T) {
	const mib = 1 << 20
	for name, test := range map[string]struct {
		cfg                           Config
		state, round, every, trailing uint64
	}{
		"small rounds":      {Config{}, mib, 100, 1024, 10240},
		"medium rounds":     {Config{}, mib, 16 << 10, 1024, 2048},
		"large rounds":      {Config{}, mib, mib, 32, 32},
		"large state":       {Config{}, 500 * mib, mib, 500, 500},
		"fixed limit":       {Config{LogBytes: 4 * mib}, 500 * mib, mib, 4, 4},
		"explicit interval": {Config{CheckpointEvery: 1024}, mib, mib, 1024, 1024},
		"interval or bytes": {Config{CheckpointEvery: 1000, CheckpointByBytes: true}, mib, mib, 32, 32},
		"explicit trailing": {Config{TrailingLogs: 10240}, mib, mib, 32, 10240},
	} {
		cfg := test.cfg.WithDefaults().WithDefaults() // the command and Start both call it
		b := newLogSizeLimit(&cfg, sizedCheckpoints{size: int64(test.state)})
		var last, every, trailing uint64
		for index := range uint64(30000) {
			if bytes := index * test.round; b.due(bytes) || index >= last+cfg.CheckpointEvery {
				last, every, trailing = index, index-last, b.checkpoint(logMark{index, bytes})
			}
		}
		if every != test.every || trailing != test.trailing {
			t.Errorf("%s: every %d, trailing %d; want %d, %d", name, every, trailing, test.every, test.trailing)
		}
	}
}

// A few large rounds lead to checkpoints and compaction, and both stores reuse the space.
func TestLargeRoundsKeepTheLogSmall(t *testing.T) {
	c, client := startCounting(t, 2, 0, forLargeEntries)
	session, arg := c.session(client), make([]byte, 1<<20)
	for batch := range uint64(4) {
		for range minLogSizeLimit / len(arg) {
			if _, err := session.Update(c.ctx, "counter", "add", arg); err != nil {
				t.Fatal(err)
			}
		}
		for _, n := range c.nodes {
			c.eventually("a checkpoint", func() bool { return n.Status().CheckpointsTaken > batch })
		}
	}
	for i, cfg := range c.cfgs {
		info, err := os.Stat(filepath.Join(cfg.DataDir, datadir.RaftFile))
		if err != nil {
			t.Fatal(err)
		}
		if info.Size() >= 4*minLogSizeLimit || c.logBegins(i) < 64 {
			t.Errorf("%s: the log has %d MiB, and begins at entry %d", cfg.ID, info.Size()>>20, c.logBegins(i))
		}
	}
}
