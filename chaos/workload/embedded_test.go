package workload

import (
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/sweep"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/testdata"
)

// Every message of the built-in workloads gets a reply, except those to the canister that traps. The workloads whose
// canisters call each other have their own tests.
func TestEmbeddedWorkloadsRun(t *testing.T) {
	longtest.Require(t, "runs many messages through real canisters")
	const most = 3000 // messages of each workload
	stride := sweep.Size[uint64](5, 1)
	canisters := map[string]compiled{}
	for _, name := range []string{"kv", "memory", "faulty"} {
		canisters[name] = compile(t, embeddedModule(t, name))
	}
	for _, name := range testdata.Workloads() {
		if slices.Contains([]string{"agents", "bank", "cycles", "guests", "managed", "motoko"}, name) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			w, err := Embedded(name)
			if err != nil {
				t.Fatal(err)
			}
			running := map[string]*rehearsal{}
			for _, c := range w.Canisters() {
				running[c] = rehearse(t, canisters[c], memstore.TrackerPrefetch)
			}
			for i := uint64(0); i < min(w.Len(), most); i += stride {
				m := w.Message(1, i)
				if outcome := running[m.Canister].send(m); outcome.Status != canister.Replied && m.Canister != "faulty" {
					t.Fatalf("message %d, %s %s %.80q: %v", i, m.Canister, m.Method, m.Arg, outcome)
				}
			}
		})
	}
}
