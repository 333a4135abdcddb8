package chaoscmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/chaos/sim/plant"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/memstore"
)

// generateSimPlan generates a plan for a simulation. Most workloads have small messages: rounds dominate a run's cost,
// and many cheap runs find more bugs than a few expensive ones.
func generateSimPlan(seed uint64, s plan.Shape) *plan.Plan {
	s.Layer = plan.Sim
	s.Workloads = []string{
		"small", "managed", "cycles", "fuel", "uniform", "agents", "demo", "bank", "guests", "motoko",
	}
	for _, t := range memstore.Trackers() {
		s.Trackers = append(s.Trackers, string(t))
	}
	s.Opts = []string{string(canister.OptNone), string(canister.OptSpeed), string(canister.OptSpeedAndSize)}
	return plan.Generate(seed, s)
}

// simPool returns o.pool if it is set, or else a new pool with a temporary directory. The caller must call done.
func (o *chaosOptions) simPool() (pool *sim.Pool, done func() error, err error) {
	if o.pool != nil {
		return o.pool, func() error { return nil }, nil
	}
	if pool, done, err = sim.TempPool(); err != nil {
		return nil, nil, err
	}
	pool.Parallel, pool.Program = o.parallel(), cli.BuildVersion().Program()
	pool.Modules = cmp.Or(o.app.Spec.Cache, pool.Modules)
	return pool, done, nil
}

// executeSim runs one simulated plan.
func (o *chaosOptions) executeSim(ctx context.Context, e execution) chaosRun {
	pool, done, err := o.simPool()
	if err != nil {
		return chaosRun{dir: e.dir, err: err, verdict: check.Failed(err)}
	}
	j := o.simJob(e)
	out := pool.Run(ctx, j)
	if e.certain && j.Turn.At == 0 && j.History != "" && out.Result.Verdict.Judgement == check.Violated {
		out.Result.Verdict.Certain, err = pool.Certain(ctx, out)
	}
	r := o.simulated(out, e)
	r.err = errors.Join(r.err, err)
	r.err = errors.Join(r.err, done())
	return r
}

func (o *chaosOptions) simJob(e execution) sim.Job {
	j := sim.Job{Plan: e.plan, Plant: o.plant, Rerun: e.rerun, Shrink: e.shrink(), Order: o.order, Twice: e.twice,
		Turn: o.turn.turn()}
	j.Load, _ = o.app.Load(e.plan.Seed) // it already succeeded once
	if j.Load != nil {
		j.Load.OutcallAnswers = o.outcalls.Answers
	}
	if e.dir != "" {
		j.History, j.Faults = filepath.Join(e.dir, report.HistoryFile), filepath.Join(e.dir, report.FaultsFile)
		_ = os.MkdirAll(e.dir, 0o755) // the child reports any write error
		o.showIn(e.dir, &j)
		j.States = filepath.Join(e.dir, statesFolder)
	}
	return j
}

// simulated converts a simulation's outcome to a chaosRun. It writes the report if the run has a report directory and
// was not interrupted.
func (o *chaosOptions) simulated(out sim.Outcome, e execution) chaosRun {
	r := chaosRun{verdict: out.Result.Verdict, dir: e.dir, rerun: e.rerun, took: out.Took, err: out.Err,
		simulated: out.Result.Simulated, cpu: out.Result.CPU, struck: int(out.Result.Struck), causes: plant.Causes(out),
		bare:    o.plant == plant.BareRaft,
		inexact: out.Inexact, differs: out.Differs, twice: out.Twice, shown: o.shown(e.dir), states: out.Result.States}
	if errors.Is(out.Err, sim.ErrInterrupted) {
		r.err, r.interrupted = o.removeUnfinished(&e), true
		return r
	}
	r.err = errors.Join(r.err, o.pick(e.dir))
	r.shown = slices.DeleteFunc(r.shown, func(path string) bool { _, err := os.Stat(path); return err != nil })
	if e.dir != "" && out.Output != "" {
		r.err = errors.Join(r.err, report.KeepOutput(e.dir, e.plan.String(), out.Output))
	}
	if out.Err != nil {
		// The error is ignored: Complete fails for a run that recorded nothing, and the run's own error is reported.
		if e.dir != "" {
			_ = report.Complete(e.dir, e.plan.String(), out.Result.Verdict)
		}
		return r
	}
	if e.dir != "" {
		r.err = errors.Join(r.err, report.Complete(e.dir, e.plan.String(), out.Result.Verdict))
	}
	speed := 0.0
	if out.Result.CPU > 0 {
		speed = out.Result.Simulated.Seconds() / out.Result.CPU.Seconds()
	}
	r.figures = fmt.Sprintf("%d faults, %d had an effect; %v simulated in %v: %.0f times real time a core",
		out.Result.Faults, out.Result.Struck,
		out.Result.Simulated.Round(time.Millisecond), out.Took.Round(time.Millisecond), speed)
	if o.turn.until > out.Result.Simulated && len(r.states) == 0 && out.Result.Simulated > 0 {
		r.figures += fmt.Sprintf("\n--until %v had no effect: the run was over before that", o.turn.until)
	}
	return r
}

// removeUnfinished removes the files of an interrupted simulation, which gets no report.
func (o *chaosOptions) removeUnfinished(e *execution) error {
	if e.dir == "" {
		return nil
	}
	for _, name := range []string{report.HistoryFile, report.FaultsFile, shownLogs, shownMessages, shownCanisters} {
		if err := os.Remove(filepath.Join(e.dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	// Keep a directory that the user named with --out: it may have existed before.
	if o.out != "" && o.seeds == "" {
		return nil
	}
	return os.Remove(e.dir)
}

// simSeeds simulates each seed of b in a child process, and passes every result to the callback.
func (o *chaosOptions) simSeeds(ctx context.Context, b batch, each func(uint64, chaosRun)) error {
	pool, done, err := o.simPool()
	if err != nil {
		return err
	}
	runs := map[*plan.Plan]execution{}
	var mu sync.Mutex
	var failed error
	pool.RunAll(ctx, func(yield func(sim.Job) bool) {
		for seed := range b.seeds {
			e, err := o.seedRun(seed)
			if err != nil {
				failed = err
				return
			}
			o.app.Compile(ctx, e.plan.Replicas...)
			e.twice = o.exact && (seed-b.first)%twiceEvery == 0
			mu.Lock()
			runs[e.plan] = e
			mu.Unlock()
			if !yield(o.simJob(e)) {
				return
			}
		}
	}, func(out sim.Outcome) bool {
		mu.Lock()
		e := runs[out.Plan]
		delete(runs, out.Plan)
		mu.Unlock()
		r := o.simulated(out, e)
		each(e.plan.Seed, r)
		return true
	})
	for _, e := range runs { // runs that were interrupted or never started
		failed = errors.Join(failed, o.removeUnfinished(&e))
	}
	return errors.Join(failed, done())
}
