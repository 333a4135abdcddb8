package fuzzcmd

import (
	"testing"

	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

func TestReplayLineClaimsOnlyJudgedOrders(t *testing.T) {
	fuel := sequence.Set[sequence.Problem]{sequence.ProblemFuel}
	for want, orders := range map[string]runner.Orders{
		"": {},
		"; nothing failed in 32 further map orders (not checked in them: fuel)": {Tried: 32, Held: 32, Unjudged: fuel},
		"; 2 of 32 further map orders could not be judged to the end":           {Tried: 32, Held: 30},
	} {
		if got := replayText(&runner.Replay{Steps: 1, Orders: orders}); got != "1 step"+want {
			t.Errorf("got %q, want it to end in %q", got, want)
		}
	}
}
