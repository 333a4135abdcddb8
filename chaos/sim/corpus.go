package sim

import (
	"cmp"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/plan"
)

// corpusClock is the playback.Clock of a cluster. It moves the replicas' wall clocks, and not the virtual time of Raft
// and the faults.
type corpusClock struct {
	c       *cluster
	skipped atomic.Int64
}

func (k *corpusClock) Now() time.Time { return time.Now().Add(time.Duration(k.skipped.Load())) }

// Skip sets all clocks forward. A leader keeps to the majority's time, which it learns from the next heartbeats.
func (k *corpusClock) Skip(d time.Duration) (delay time.Duration) {
	k.skipped.Add(int64(d))
	healedCluster{k.c}.Skip(d)
	if d < time.Second {
		return 0
	}
	return cmp.Or(k.c.plan.Cluster.Election, plan.DefaultElection) / 4
}
