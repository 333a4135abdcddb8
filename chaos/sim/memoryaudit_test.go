//go:build cgo

package sim

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/memstore"
)

// blindTrackers names the seams in which no replica finds a dirty page, and no replay is compared.
const blindTrackers = "blind-trackers"

func init() { testSeams[blindTrackers] = withBlindTrackers }

func withBlindTrackers() *Seams {
	return &Seams{Without: []string{"replay-equivalence"},
		Tracking: func(_ int, under memstore.Tracking) memstore.Tracking { return blindTracking{under} }}
}

type blindTracking struct{ memstore.Tracking }

func (b blindTracking) Track(m *memstore.Memory, c memstore.MemoryConfig) (memstore.Mechanism, error) {
	under, err := b.Tracking.Track(m, c)
	return blindMechanism{under}, err
}

type blindMechanism struct{ memstore.Mechanism }

func (b blindMechanism) Collect(runs []memstore.PageRun) ([]memstore.PageRun, error) {
	runs, err := b.Mechanism.Collect(runs)
	return runs[:0], err
}

// A write that all replicas lose leaves their roots equal. If the run ends before the rotating audit gets to its page,
// only the final audit finds it.
func TestRunEndsWithAFullAudit(t *testing.T) {
	m, err := workload.ParseModule("far", []byte(`(module (memory 256)
		(func (export "canister_update write") (i32.store (i32.const 16000000) (i32.const 1))))`))
	if err != nil {
		t.Fatal(err)
	}
	load := &workload.Load{Name: "far", Text: []byte(`{"canister":"far","method":"write"}`), Modules: []workload.Module{m}}
	o := testPool(t).Run(t.Context(), Job{Plant: blindTrackers, Load: load, Plan: parse(t,
		"lockstep-plan 1\nseed 1\ntime run=1s quiet=8s\nworkload name=far clients=1 operations=1 rate=50\n"+
			"replica 1 tracker=compare\n")})
	if v := o.Result.Verdict; v.Judgement != verdict.Violation || !strings.Contains(v.Sentence, "page 3906") {
		t.Errorf("verdict %q, error %v; want the lost page", v.Sentence, o.Err)
	}
}
