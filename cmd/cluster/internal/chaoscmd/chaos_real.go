package chaoscmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/real"
	"github.com/lockstep-raft/lockstep/chaos/sim/plant"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
)

// defaultRealTime is the default of --time with --real. It is short, so that the first verdict comes quickly.
const defaultRealTime = 5 * time.Second

// generateRealPlan generates a plan for a real run.
func generateRealPlan(seed uint64, shape plan.Shape) *plan.Plan {
	if shape.Replicas == 0 {
		shape.Replicas = 3
	}
	if shape.Time.Run == 0 {
		shape.Time.Run = defaultRealTime
	}
	shape.Time.Window = 400 * time.Millisecond // the time for replicas to converge, with a margin
	shape.Workloads = []string{"demo", "bank", "fuel", "guests", "agents", "bank", "agents", "guests"}
	if !shape.Command {
		shape.Stores = []string{"", "", "", "wal"}
	}
	return real.Draw(seed, shape)
}

// executeReal runs one plan with one process per replica.
func (o *chaosOptions) executeReal(ctx context.Context, out *chaosOutput, e execution) chaosRun {
	began, cpu := time.Now(), cpuTime()
	r := chaosRun{dir: e.dir, rerun: e.rerun}
	program, err := os.Executable()
	load, loadErr := o.app.Load(e.plan.Seed)
	if err = errors.Join(err, loadErr); err != nil {
		r.err, r.verdict = err, check.Failed(err)
		return r
	}
	options := real.Options{Program: program, Args: []string{"cluster", replicaCommand}, Dir: e.dir,
		Version: cli.BuildVersion().Program(),
		Rerun:   e.rerun, Shrink: e.shrink(), Lie: o.lie ||
			e.lie, Load: load, ModuleCache: o.app.Spec.Cache, Interrupt: o.interrupt, Command: o.command.forRun(),
		AllowOutcalls: o.outcalls.Allow, OutcallAnswers: o.outcalls.Answers}
	if e.progress && (options.Command == nil || out.json) { // a status line would garble the command's output
		options.Progressed = out.progress
	}
	result, err := o.runReal(ctx, e, options, &r)
	r.verdict, r.err, r.took = result.Verdict, err, time.Since(began)
	r.interrupted, r.command = result.Interrupted, result.Command
	r.struck, r.verified, r.cpu = result.Struck, result.Verified, cpuTime()-cpu
	if err != nil {
		r.verdict = check.Failed(err)
		return r
	}
	r.figures = fmt.Sprintf("%d faults, %d had an effect, after %d of these all replicas were seen equal again: "+
		"%.0f verified faults a minute, %.0f a minute a core; equal %v after healing",
		result.Faults, result.Struck, result.Verified, result.PerMinute(), perMinute(result.Verified, r.cpu),
		result.Converged.Round(time.Millisecond))
	if r.exact() {
		r.figures = "exact, in virtual time: " + r.figures
	}
	if result.Command != nil {
		r.figures = "in all repetitions of the plan: " + r.figures
	}
	if result.Converged == 0 {
		r.figures = strings.TrimSuffix(r.figures, "; equal 0s after healing") + "; never all equal after healing"
	}
	return r
}

// realSeeds runs a real cluster for each seed of b, --jobs at a time, and passes every result to the callback, possibly
// concurrently. It starts no more runs after an interrupt.
func (o *chaosOptions) realSeeds(ctx context.Context, b batch, each func(uint64, chaosRun)) error {
	slots := make(chan struct{}, o.parallel())
	var runs sync.WaitGroup
	defer runs.Wait()
	for seed := range b.seeds {
		select {
		case slots <- struct{}{}:
		case <-o.interrupt:
		}
		if o.interrupted() {
			return nil
		}
		e, err := o.seedRun(seed)
		if err != nil {
			return err
		}
		e.twice = o.exact && (seed-b.first)%twiceEvery == 0
		runs.Go(func() {
			defer func() { <-slots }()
			each(seed, o.execute(ctx, b.out, e))
		})
	}
	return nil
}

// plantReal implements --planted --real. It injects the only bug that real runs support, a replica that receives a
// different message from the others, and prints which check caught it.
func (o *chaosOptions) plantReal(ctx context.Context, out *chaosOutput) error {
	dir, err := os.MkdirTemp("", "lockstep-chaos-")
	if err != nil {
		return &cli.ExitError{Code: cli.ExitFault, Err: err}
	}
	p := o.generatePlan(1)
	p.Faults, p.Allow = nil, plan.Allow{}
	// The planted bug alters the argument of a call to "put", which not every workload makes.
	p.Workload.Name = "demo"
	began := time.Now()
	r := o.execute(ctx, out, execution{plan: p, dir: dir, lie: true})
	if err := errors.Join(r.err, os.RemoveAll(dir)); err != nil {
		return &cli.ExitError{Code: cli.ExitFault, Err: err}
	}
	caught := plant.Caught{Plant: plant.Plant{Name: "lying-replica",
		Doc: "a replica is given another message than the others"}, Seeds: 1,
		Took: time.Since(began), CPU: r.cpu, OK: r.verdict.Judgement == check.Violated}
	for _, f := range r.verdict.Findings {
		switch {
		case f.State != check.Broken:
		case caught.By == "":
			caught.By = f.Checker
		default:
			caught.Others = append(caught.Others, f.Checker)
		}
	}
	planted := planting{o, out, 1, 0, 0}
	if caught.OK || !r.interrupted {
		planted.printResult(caught)
	}
	return planted.end()
}
