package fuzz

import (
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/internal/host/cputime"
)

// BenchmarkSteps compares a search of two Motoko canisters with rounds of one message, each followed by the query of
// the property. It reports both rates per second of CPU time.
func BenchmarkSteps(b *testing.B) {
	const steps, rounds = 60_000, 8000
	target := newTestTarget(b, testConfig{Steps: steps}, appModule(b, "a", "lost-on-reject/peer"),
		appModule(b, "app", "lost-on-reject/fixed"))
	var searching, applying time.Duration
	for b.Loop() {
		var began time.Duration
		r, err := target.Search(b.Context(), Listener{Phase: func(phase string) {
			if phase == "searching" {
				began = cputime.Process()
			}
		}})
		if err != nil {
			b.Fatal(err)
		}
		searching += cputime.Process() - began
		wantVerdict(b, r, verdict.Held, "")
		applying += timeRounds(b, target, rounds)
	}
	b.ReportMetric(float64(b.N*steps)/searching.Seconds(), "steps/cpu-s")
	b.ReportMetric(float64(b.N*rounds)/applying.Seconds(), "rounds/cpu-s")
}

func timeRounds(b *testing.B, target testTarget, rounds uint64) time.Duration {
	engine, err := target.NewEngine(false)
	if err != nil {
		b.Fatal(err)
	}
	defer engine.Close()
	m, err := target.NewMachine(fsm.Config{Engine: engine})
	if err != nil {
		b.Fatal(err)
	}
	defer m.Close()
	arg, _ := candid.Encode("(5 : nat)", nil)
	deposit := &fsm.Round{Messages: []fsm.Message{{Kind: fsm.KindUpdate, Canister: "app", Method: "deposit", Arg: arg}}}
	began := cputime.Process()
	for i := range rounds {
		r, err := m.ApplyRound(10+i, deposit)
		if err != nil || r.Results[0].Status != fsm.StatusReplied {
			b.Fatal(r, err)
		}
		q, err := m.Query(fsm.Query{Canister: "app", Method: "invariant_money_adds_up", Arg: []byte(appproperty.Arg)})
		if err != nil || q.Status != fsm.StatusReplied {
			b.Fatal(q, err)
		}
	}
	return cputime.Process() - began
}
