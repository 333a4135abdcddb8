package diagnose

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

func TestLogOfARealRunLeadsFromItsStartToTheRound(t *testing.T) {
	dir := t.TempDir()
	w := story.NewRoundWriter(filepath.Join(dir, story.RoundsFolder))
	for n := range byte(5) {
		w.Add(story.Round{Number: uint64(n + 1), Index: uint64(n + 11),
			Before: pagetrie.Hash{n}, After: pagetrie.Hash{n + 1}})
	}

	for _, c := range []struct {
		start      *workload.State
		checkpoint string
		indexes    []uint64
	}{
		{indexes: []uint64{11, 12, 13, 14}},
		{start: &workload.State{Checkpoint: "imported", Round: 2}, checkpoint: "imported", indexes: []uint64{13, 14}},
	} {
		logs := RealRun(c.start, dir)(4)
		if len(logs) != 1 {
			t.Fatalf("from %+v: got %d logs, want 1", c.start, len(logs))
		}

		var indexes []uint64
		for entry, err := range logs[0].entries {
			must(t, err)
			indexes = append(indexes, entry.Index)
		}
		if logs[0].checkpoint != c.checkpoint || !slices.Equal(indexes, c.indexes) {
			t.Errorf("got the entries %v after %q, want %v after %q", indexes, logs[0].checkpoint,
				c.indexes, c.checkpoint)
		}
	}
}
