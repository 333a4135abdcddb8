package node

import (
	"testing"

	"github.com/lockstep-raft/lockstep/node/internal/nodetest"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// A leader that cannot transfer leadership restarts its replica with all its data, and the cluster continues.
func TestLeaderThatCannotHandOnStartsAgain(t *testing.T) {
	for _, n := range []int{1, 3} {
		c, client := startCounting(t, n, 5, nil)
		leader := c.nodes[c.leader()]
		leader.current().fence.Stop(&raftguard.ReopenError{Why: "a leadership transfer is stuck"})
		c.eventually("the replica runs again", func() bool {
			s := leader.Status()
			return s.State == StateRunning && s.Restarts == 1
		})
		if s := leader.Status(); s.SetAside != "" {
			t.Errorf("set aside: %s", s.SetAside)
		}
		c.add(client, "counter", 3)
		if r, err := client.Query(c.ctx, "counter", "get", nil); err != nil || nodetest.Count(r) != 8 {
			t.Errorf("%d replicas: count %d, want 8; %v", n, nodetest.Count(r), err)
		}
		c.agree()
	}
}
