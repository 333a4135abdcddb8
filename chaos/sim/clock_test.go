package sim

import (
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// Rounds get the majority's time even if the leader's clock jumps far ahead, before or after its election. If a
// majority's clocks jump, the time of rounds follows.
func TestClockOfOneReplica(t *testing.T) {
	longtest.Require(t, "simulates many or long runs")
	const head = "lockstep-plan 1\nseed 1\ntime run=20s quiet=10s\nworkload name=demo seed=1 clients=4 rate=20\nreplica 1\nreplica 2\nreplica 3\n"
	for _, c := range []struct {
		faults string
		ahead  time.Duration
	}{
		{"at 5s for 500ms clock nodes=leader skew=700h\nat 10s for 500ms clock nodes=leader skew=-700h\n", 0},
		{"at 2s for 15s clock nodes=1 skew=700h\nat 4s for 2s pause nodes=2\nat 8s for 2s pause nodes=3\nat 12s for 1s partition nodes=2\n", 0},
		{"at 5s for 500ms clock nodes=1,2 skew=700h\n", 700 * time.Hour},
	} {
		o := testPool(t).Run(t.Context(), Job{Plan: parse(t, head+c.faults)})
		agree(t, o)
		if got := o.Result.Ahead; got < c.ahead-20*time.Second || got > c.ahead+10*time.Second || o.Result.Struck == 0 {
			t.Errorf("%sthe time of rounds is %v ahead, want %v", c.faults, got, c.ahead)
		}
	}
}
