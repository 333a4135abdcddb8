package chaosrun

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/knobs"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/chaos/sim/plant"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fuzz/application"
)

// statesFolder is the report's subdirectory for the replicas' checkpoints.
const statesFolder = "states"

// Simulator is the Runner of the layer Simulated.
type Simulator struct {
	// Pool runs all simulations, so that they share compiled modules.
	Pool   *sim.Pool
	config Config
	remove func() error
}

// NewSimulator returns a Simulator, which the caller must close.
func NewSimulator(c Config) (*Simulator, error) {
	pool, remove, err := sim.TempPool()
	if err != nil {
		return nil, err
	}
	pool.Parallel, pool.Program = cmp.Or(c.Parallel, hostParallel()), c.Version
	if c.App.Spec.Cache != "" {
		pool.Modules = c.App.Spec.Cache
		return &Simulator{Pool: pool, config: c, remove: remove}, nil
	}
	kept := application.RestoreBuiltin(pool.Modules)
	return &Simulator{Pool: pool, config: c, remove: func() error {
		kept.Save()
		return remove()
	}}, nil
}

func openSimulated(c Config) (Runner, error) {
	if err := sim.Exact(); err != nil {
		c.Say(notExact + err.Error())
	} else if lacks := sim.Lacks(); len(lacks) > 0 {
		c.Say("a seed is reproducible here, but may run differently on other systems, since this one lacks: " +
			strings.Join(lacks, "; "))
	}
	return NewSimulator(c)
}

func (s *Simulator) Supports(p *plan.Plan) error {
	return errors.Join(p.Supports(plan.Sim), knobs.Validate(p))
}

func (s *Simulator) Repeats() bool { return sim.Exact() == nil }
func (s *Simulator) Parallel() int { return s.Pool.Parallel }
func (s *Simulator) Close() error  { return s.remove() }

// Generate implements Runner. Most workloads have small messages: rounds dominate a run's cost, and many cheap runs
// find more bugs than a few expensive ones.
func (s *Simulator) Generate(seed uint64, shape plan.Shape) *plan.Plan {
	shape.Layer = plan.Sim
	shape.Workloads = []string{
		"small", "managed", "cycles", "fuel", "uniform", "agents", "demo", "bank", "guests", "motoko",
	}
	p := s.config.App.Adapt(generate(seed, shape, plan.Generate, s.config.builtin()))
	return s.config.addUpgrades(addOverlaps(p))
}

// Run implements Runner. An interrupted simulation is abandoned, and leaves no files.
func (s *Simulator) Run(ctx context.Context, j Job) Outcome {
	c := &s.config
	c.App.Compile(ctx, canister.OptBaseline, j.Plan.Replicas...)
	job := sim.Job{Plan: j.Plan, Plant: c.Plant, Rerun: j.Rerun, Shrink: j.Shrink, Order: j.Order, Twice: j.Twice,
		Turn: c.Turn}
	if job.Load, _ = c.App.Load(j.Plan.Seed); job.Load != nil { // it succeeded when the App was opened
		job.Load.OutcallAnswers = c.OutcallAnswers
	}
	_, missing := os.Stat(j.Dir)
	if j.Dir != "" {
		_ = os.MkdirAll(j.Dir, 0o755) // opening the history reports the error
		job.History, job.Faults = filepath.Join(j.Dir, report.HistoryFile), filepath.Join(j.Dir, report.FaultsFile)
		job.States = filepath.Join(j.Dir, statesFolder)
		addTraces(&job, j.Dir, c.Show)
	}
	step, stop := func(string) {}, func() {}
	if j.Step != nil {
		step, stop = j.Step, (&simProgress{path: job.History, length: j.Plan.Time.Run}).follow(j.Step)
	}
	out := s.Pool.Run(ctx, job)
	stop()
	if errors.Is(out.Err, sim.ErrInterrupted) {
		err := removeUnfinished(j.Dir, missing != nil)
		j.Dir, j.Twice = "", false
		return Outcome{Job: j, Verdict: out.Result.Verdict, Took: out.Took, Err: err,
			Interrupted: true, Abandoned: true}
	}
	step("writing the report")
	o := s.conclude(j, &out)
	if c.Turn.At == 0 && c.Turn.Round == 0 && j.Dir != "" && o.Verdict.Judgement == verdict.Violation {
		o.failed = &failedSimulation{pool: s.Pool, outcome: out}
	}
	return o
}

// failedSimulation is a run that Outcome.FindCertain can repeat.
type failedSimulation struct {
	pool    *sim.Pool
	outcome sim.Outcome
}

// FindCertain searches for the moment from which a failed simulation could only fail, which takes about twenty more
// runs. It adds the result to the verdict and the report. It does nothing for any other outcome.
func (o *Outcome) FindCertain(ctx context.Context) {
	if o.failed == nil {
		return
	}
	if o.Step != nil {
		o.Step("completing the report: searching for the moment from which the failure was inevitable")
	}

	certain, err := o.failed.pool.Certain(ctx, o.failed.outcome)
	o.Verdict.Certain = certain
	if err == nil && certain != nil {
		err = report.Complete(o.Dir, o.Plan.String(), o.Verdict)
	}
	o.Err = errors.Join(o.Err, err)
}

// conclude converts a simulation's outcome, and completes its report if it has one.
func (s *Simulator) conclude(j Job, out *sim.Outcome) Outcome {
	r := &out.Result
	o := Outcome{Job: j, Verdict: r.Verdict, Err: out.Err, Took: out.Took, CPU: r.CPU, Faults: int(r.Faults),
		Struck: int(r.Struck), Causes: plant.Causes(*out), Inexact: out.Inexact, Differs: out.Differs}
	if o.Twice = out.Twice; out.Err == nil {
		o.Sim = r
	}
	if j.Dir == "" {
		return o
	}
	var showErr, outputErr, saveErr error
	if load := out.Load; load != nil {
		saveErr = errors.Join(report.SaveInterfaces(j.Dir, load.Modules), s.config.App.SaveCorpus(j.Dir))
	}
	o.Shown, showErr = finishTraces(j.Dir, s.config.Show)
	if out.Output != "" {
		outputErr = report.KeepOutput(j.Dir, j.Plan.String(), out.Output)
	}
	// Complete fails for a run that recorded nothing, which has its own error.
	o.Err = errors.Join(cmp.Or(out.Err, report.Complete(j.Dir, j.Plan.String(), r.Verdict)), showErr, outputErr,
		saveErr)
	return o
}

// removeUnfinished removes the files of an interrupted simulation, and their directory if the run has created it.
func removeUnfinished(dir string, created bool) error {
	if dir == "" {
		return nil
	}
	for _, name := range []string{report.HistoryFile, report.FaultsFile, shownLogs, shownMessages, shownCanisters} {
		if err := os.Remove(filepath.Join(dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if !created {
		return nil
	}
	return os.Remove(dir)
}

// Planted implements Runner. Each bug has plans of its own.
func (s *Simulator) Planted(ctx context.Context, _ plan.Shape, report func(plant.Caught)) (bugs int, err error) {
	type result struct {
		caught plant.Caught
		err    error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	all, next, results := plant.All(), 0, map[string]result{}
	concurrently(slices.Values(all), s.Parallel(), func(p plant.Plant) (r result) {
		r.caught, r.err = plant.Run(ctx, s.Pool, p)
		r.caught.Plant = p
		return r
	}, func(r result) {
		for results[r.caught.Name] = r; next < len(all) && ctx.Err() == nil; next++ {
			r, done := results[all[next].Name]
			if !done {
				return
			}
			if r.err != nil {
				err = fmt.Errorf("%s: %w", r.caught.Name, r.err)
				cancel()
				return
			}
			report(r.caught)
		}
	})
	return len(all), err
}
