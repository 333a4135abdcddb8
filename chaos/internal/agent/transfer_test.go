package agent

import "testing"

// TestTransferBeforeRaftRuns: a node that waits for its cluster to be founded has no Raft, and a fault may come that
// early.
func TestTransferBeforeRaftRuns(t *testing.T) {
	for _, to := range []string{"", "n2"} {
		if err := transfer(nil, to); err == nil {
			t.Errorf("the leadership was handed to %q", to)
		}
	}
}
