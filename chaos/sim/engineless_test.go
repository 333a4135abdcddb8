package sim

import (
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/sweep"
)

// engineless names the test hooks for runs without a Wasm engine. Their state machines and clients use only sessions,
// rounds, checkpoints and the management canister.
const engineless = "engineless"

func withoutEngine() *Seams {
	return &Seams{NewMachine: func(_ int, cfg fsm.Config) (Machine, error) { return fsm.New(cfg) }}
}

func enginelessLoad() *workload.Load {
	return &workload.Load{Name: engineless, Text: []byte(`{"canister":"aaaaa-aa","method":"raw_rand","base64":"RElETAAA"}
{"canister":"aaaaa-aa","method":"canister_status","base64":"RElETAAA"}
{"canister":"aaaaa-aa","method":"raw_rand","query":true}
`)}
}

// The cluster needs no engine: it compiles, and runs through faults, where there is none. Repository tests run this one without cgo, too.
func TestWithoutAnEngine(t *testing.T) {
	o := testPool(t).Run(t.Context(), Job{Twice: facility.Available(t, Exact(), facility.Ptrace), Plant: engineless, Load: enginelessLoad(), Plan: parse(t, "lockstep-plan 1\nseed 1\ntime run=30s quiet=15s window=3s\n"+
		"workload name="+engineless+" seed=1 clients=4 rate=60 queries=0.1 duplicates=0.1\n"+
		"replica 1 checkpoint=40 kept=2 trailing=16\nreplica 2 checkpoint=40 kept=2 trailing=16\nreplica 3 checkpoint=50 kept=2 trailing=16\n"+
		"at 2s for 1s kill nodes=leader\nat 8s for 4s partition nodes=follower\nat 16s for 2s wipe nodes=follower mode=careful\n")})
	agree(t, o)
	if o.Differs != "" {
		t.Errorf("two runs of it differ: %s", o.Differs)
	}
	v := o.Result.Verdict
	if o.Result.Commits < 300 || v.Marks[history.MarkInstall] == 0 {
		t.Errorf("%d rounds, marks %v: %s", o.Result.Commits, v.Marks, v.Sentence)
	}
	t.Log(v.Sentence)
}

// A plan generated for real canisters also passes without them.
func TestSeedsWithoutAnEngine(t *testing.T) {
	longtest.Require(t, "simulates many or long runs")
	for seed := uint64(1); seed <= sweep.Size[uint64](2, 5); seed++ {
		agree(t, testPool(t).Run(t.Context(), Job{Plant: engineless, Load: enginelessLoad(), Plan: plan.Generate(seed, shape())}))
	}
}
