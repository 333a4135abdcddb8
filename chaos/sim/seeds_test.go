//go:build cgo

package sim_test

import (
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/cmd/cluster/chaosrun"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/sweep"
)

// A short slice of the plans of `cluster chaos --seeds`, of which the first two run twice. LOCKSTEP_SEEDS=100-200 runs
// others.
func TestSeeds(t *testing.T) {
	exact := facility.Available(t, sim.Exact(), facility.Ptrace)
	last := uint64(1)
	if longtest.Enabled() {
		last = sweep.Size[uint64](4, 20)
	}
	from, to := sim.SeedRange(t, 1, last)

	// It only generates the plans. A cache of its own keeps it away from the user's.
	app := &application.App{Spec: application.Spec{Cache: t.TempDir()}}
	command, err := chaosrun.NewSimulator(chaosrun.Config{App: app})
	if err != nil {
		t.Fatal(err)
	}
	defer command.Close()
	jobs := func(yield func(sim.Job) bool) {
		for seed := from; seed <= to; seed++ {
			if !yield(sim.Job{Plan: command.Generate(seed, plan.Shape{}), Twice: seed-from < 2 && exact}) {
				return
			}
		}
	}

	var batch check.Batch
	var cpu time.Duration
	var struck uint64
	sim.SharedPool(t).RunAll(t.Context(), jobs, func(o sim.Outcome) bool {
		batch.Add(o.Result.Verdict)
		cpu += o.Result.CPU
		struck += o.Result.Struck

		sim.WantAgreed(t, o)
		sim.WantStruck(t, o)
		if o.Differs != "" || o.Inexact != "" && exact {
			t.Errorf("seed %d: %s %s", o.Plan.Seed, o.Differs, o.Inexact)
		}
		return true
	})
	t.Logf("%s\n%v of CPU time, %.0f faults a minute", batch.Sentence(nil), cpu, float64(struck)/cpu.Minutes())
}
