package sim

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/sweep"
)

// anyShape has the usual workloads of cluster chaos. "make pairs" repeats that command's own plans.
func anyShape() plan.Shape {
	s := shape()
	if os.Getenv("LOCKSTEP_SEEDS") == "" {
		s.Time.Run = 8 * time.Second
	}
	s.Opts = append(s.Opts, "speed-and-size")
	s.Workloads = []string{"small", "managed", "cycles", "fuel", "uniform", "agents", "demo", "bank", "guests", "motoko"}
	return s
}

func exactly(t *testing.T) {
	t.Helper()
	facility.Require(t, Exact(), facility.Ptrace)
}

// The same plan has the same history and the same result each time, with any tracker and level. LOCKSTEP_SEEDS=100-200 runs other pairs, and
// longer ones.
func TestSameSeedSameRun(t *testing.T) {
	longtest.Require(t, "simulates many or long runs")
	exactly(t)
	from, to := seeds(t, 3001, sweep.Size[uint64](3002, 3020))
	pairs, differ := 0, 0
	var cpu time.Duration
	testPool(t).RunAll(t.Context(), func(yield func(Job) bool) {
		for seed := from; seed <= to && yield(Job{Plan: plan.Generate(seed, anyShape()), Order: seed % 2, Twice: true}); seed++ {
		}
	}, func(o Outcome) bool {
		agree(t, o)
		pairs, cpu = pairs+1, cpu+o.Result.CPU
		if o.Differs != "" || o.Inexact != "" {
			differ++
			t.Errorf("seed %d: %s %s", o.Plan.Seed, o.Differs, o.Inexact)
		}
		return true
	})
	t.Logf("%d pairs, %d differ; %v of CPU time a run", pairs, differ, cpu/time.Duration(pairs))
}

// A run that hit its time limit is not reported as nondeterministic.
func TestOverdueRunsAreNotCompared(t *testing.T) {
	longtest.Require(t, "simulates many or long runs")
	exactly(t)
	pool := hastyPool(t)
	o := pool.Run(t.Context(), Job{Twice: true, Plan: parse(t, "lockstep-plan 1\nseed 1\ntime run=6h quiet=10s\nworkload name=demo seed=1 clients=1\nreplica 1\n")})
	if o.Err == nil || o.Differs != "" || o.Twice {
		t.Errorf("%v, differs %q, compared %v", o.Err, o.Differs, o.Twice)
	}
}

func TestViolationInEitherRunOfPairIsReported(t *testing.T) {
	for violated := range 2 {
		var pair [2]Outcome
		pair[violated].Result.Verdict.Judgement = verdict.Violation
		for i := range pair {
			o := &pair[i]
			o.History = filepath.Join(t.TempDir(), "history")
			if err := os.WriteFile(o.History, []byte(string(o.Result.Verdict.Judgement)), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		o, err := compareRuns(pair[0], pair[1])
		kept, _ := os.ReadFile(pair[0].History)
		if err != nil || o.Result.Verdict.Judgement != verdict.Violation || o.Differs == "" ||
			string(kept) != "violation" {
			t.Errorf("run %d: %v, %s, differs %q, history %q", violated+1, err,
				o.Result.Verdict.Judgement, o.Differs, kept)
		}
	}
}
