package sim

import (
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// The workloads of real guests do what they are there for: upgrades, calls between canisters and large messages succeed.
func TestGuestWorkloads(t *testing.T) {
	longtest.Require(t, "compiles large modules")
	for name, methods := range map[string][]string{
		"guests": {"rustmap.put", "rustmap:upgrade", "scriptmap.put", "scriptmap:upgrade", "bank-a.transfer", "kv.put",
			"grower.grow", "grower:upgrade"},
		"motoko":  {"heap.garbage", "heap.resize", "heap:upgrade", "actor.put", "actor.copy", "actor:upgrade"},
		"agents":  {"kv.put", "relay-a.echo", "relay-a.relay", "aaaaa-aa.update_settings"},
		"managed": {"aaaaa-aa.upload_chunk", "aaaaa-aa.take_canister_snapshot", "relay-a.relay"},
	} {
		o := testPool(t).Run(t.Context(), Job{Plan: parse(t, "lockstep-plan 1\nseed 1\ntime run=5s quiet=10s\n"+
			"workload name="+name+" seed=1 clients=6 rate=100\nreplica 1 tracker=adaptive checkpoint=40\n"+
			"replica 2 tracker=prefetch checkpoint=50\nreplica 3 tracker=cow checkpoint=60\n"+
			"at 2s for 500ms kill nodes=follower\n")})
		agree(t, o)
		wantStruck(t, o)
		for _, method := range methods {
			if !slices.ContainsFunc(o.Result.Verdict.Calls, func(c check.CallCount) bool {
				return c.Method == method && c.Ended == "replied"
			}) {
				t.Errorf("%s: %s never replied: %v", name, method, o.Result.Verdict.Calls)
			}
		}
	}
}
