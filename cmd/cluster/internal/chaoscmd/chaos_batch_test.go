package chaoscmd

import (
	"testing"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/campaign"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
)

// Concurrent runs end in any order, and an interruption abandons some. Going on must not skip those.
func TestBatchGoesOnAtItsFirstHole(t *testing.T) {
	b := batch{seeds: campaign.Range{First: 1, Last: 9},
		shard: &testcmd.ShardFlag{Index: 2, Count: 2}}
	for i, step := range []struct {
		do         func(uint64)
		seed, next uint64
	}{
		{b.start, 2, 2}, {b.start, 4, 2}, {b.finish, 4, 2}, {b.start, 6, 2}, {b.finish, 2, 6}, {b.finish, 6, 8},
		{b.start, 8, 8}, {b.finish, 8, 0},
	} {
		if step.do(step.seed); b.next() != step.next {
			t.Fatalf("step %d: next seed %d, want %d", i, b.next(), step.next)
		}
	}
}
