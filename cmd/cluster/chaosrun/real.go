package chaosrun

import (
	"cmp"
	"context"
	"errors"
	"os"
	"syscall"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/real"
	"github.com/lockstep-raft/lockstep/chaos/sim/plant"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

// The default times for which a generated plan injects faults. The first is short, so that the first verdict comes
// quickly. With a user's command the plan repeats until the command exits.
const (
	defaultRealTime = 5 * time.Second
	defaultLapTime  = 30 * time.Second
)

// processes is the Runner of the layer Real.
type processes struct {
	config Config
	// untraced is the reason why this Runner stands in for that of the layer Exact, or nil.
	untraced error
}

func openReal(c Config) (Runner, error) { return &processes{config: c}, nil }

func (r *processes) Supports(p *plan.Plan) error { return real.Supports(p) }
func (r *processes) Repeats() bool               { return false }
func (r *processes) Parallel() int               { return max(r.config.Parallel, 1) }
func (r *processes) Close() error                { return nil }

// Generate implements Runner. Test suites have timeouts, so with a user's command the replicas use their default
// tracker and compiler, which are fast. If only the command calls the user's canisters, the built-in clients are cut
// down to a light load that keeps rounds coming.
func (r *processes) Generate(seed uint64, shape plan.Shape) *plan.Plan {
	command := r.config.Command
	if command == nil {
		return r.config.addUpgrades(r.config.App.Adapt(r.generate(seed, shape)))
	}
	shape.Time.Run, shape.Command = cmp.Or(shape.Time.Run, defaultLapTime), true
	p := r.generate(seed, shape)
	for i := range p.Replicas {
		p.Replicas[i].Tracker, p.Replicas[i].Opt, p.Replicas[i].Procs = "", "", 0
	}
	if command.Alone {
		p.Workload.Clients, p.Workload.Rate = 4, 40
	}
	return r.config.App.Adapt(p)
}

func (r *processes) generate(seed uint64, shape plan.Shape) *plan.Plan {
	shape.Replicas, shape.Time.Run = cmp.Or(shape.Replicas, 3), cmp.Or(shape.Time.Run, defaultRealTime)
	shape.Layer = plan.Real
	shape.Time.Window = 400 * time.Millisecond // the time for replicas to converge, with a margin
	shape.Workloads = []string{"demo", "bank", "fuel", "guests", "agents", "bank", "agents", "guests"}
	if !shape.Command {
		shape.Stores = []string{"", "", "", "wal"}
	}
	return generate(seed, shape, real.Draw, r.config.builtin())
}

func (r *processes) Run(ctx context.Context, j Job) Outcome {
	r.config.App.Compile(ctx, canister.OptTiered, j.Plan.Replicas...)
	o := r.run(j, func(options real.Options) (real.ExactResult, error) {
		result, err := real.Run(ctx, j.Plan, options)
		return real.ExactResult{Result: result}, err
	})
	if r.untraced != nil {
		o.Traced, o.Inexact = true, r.untraced.Error()
	}
	return o
}

// run prepares a job's options, passes them to execute, and converts its result.
func (r *processes) run(j Job, execute func(real.Options) (real.ExactResult, error)) Outcome {
	c, began, cpu, temporary := &r.config, time.Now(), CPUTime(), j.Dir == ""
	program, err := os.Executable()
	load, loadErr := c.App.Load(j.Plan.Seed)
	if err = errors.Join(err, loadErr); err == nil && temporary {
		j.Dir, err = os.MkdirTemp("", "lockstep-chaos-")
	}
	if err != nil {
		return failed(j, err)
	}
	options := real.Options{Program: program, Args: c.ReplicaArgs, Dir: j.Dir, Version: c.Version, Rerun: j.Rerun,
		Shrink: j.Shrink, Lie: c.Lie, Load: load, ModuleCache: c.App.Spec.Cache, Interrupt: c.Interrupt,
		AllowOutcalls: c.AllowOutcalls, OutcallAnswers: c.OutcallAnswers, Progressed: j.Progressed}
	if c.Command != nil {
		options.Command = new(*c.Command)
	}
	result, err := execute(options)
	o := Outcome{Job: j, Verdict: result.Verdict, Err: err, Interrupted: result.Interrupted, Took: time.Since(began),
		CPU: CPUTime() - cpu, Faults: result.Faults, Struck: result.Struck, Verified: result.Verified,
		Inexact: result.Inexact, Differs: result.Differs, Command: result.Command, Real: &result.Result}
	if o.Twice = result.Twice; err != nil {
		o.Verdict, o.Real = check.Failed(err), nil
	}
	if temporary && (!j.KeepFailed || (o.Verdict.Judgement == verdict.Agreed && o.Differs == "")) {
		o.Dir, o.Err = "", errors.Join(err, os.RemoveAll(j.Dir))
	} else if err == nil {
		o.Err = c.App.SaveCorpus(j.Dir)
	}
	return o
}

// Planted implements Runner. The only bug is a replica that receives a different message from the others.
func (r *processes) Planted(ctx context.Context, s plan.Shape, report func(plant.Caught)) (bugs int, err error) {
	liar, p := *r, r.Generate(1, s)
	liar.config.Lie, p.Faults, p.Allow = true, nil, plan.Allow{}
	p.Workload.Name = "demo" // the bug alters the argument of a call to "put", which not every workload makes
	o := liar.Run(ctx, Job{Plan: p})
	caught := plant.Caught{Seeds: 1, Took: o.Took, CPU: o.CPU, OK: o.Verdict.Judgement == verdict.Violation,
		Name: "lying-replica", Doc: "a replica is given another message than the others"}
	for _, f := range o.Verdict.Findings {
		switch {
		case f.State != check.Broken:
		case caught.By == "":
			caught.By = f.Checker
		default:
			caught.Others = append(caught.Others, f.Checker)
		}
	}
	if o.Err == nil && (caught.OK || !o.Interrupted) {
		report(caught)
	}
	return 1, o.Err
}

// traced is the Runner of the layer Exact.
type traced struct {
	processes
	tracer *real.Tracer
}

func openExact(c Config) (Runner, error) {
	if err := real.Traceable(c.DriverArgs); err != nil {
		c.Say(notExact + err.Error())
		return &processes{config: c, untraced: err}, nil
	}
	tracer, err := real.NewTracer(c.DriverArgs)
	return &traced{config: c, tracer: tracer}, err
}

func (t *traced) Supports(p *plan.Plan) error { return real.SupportsExact(p) }
func (t *traced) Repeats() bool               { return true }
func (t *traced) Parallel() int               { return cmp.Or(t.config.Parallel, hostParallel()) }
func (t *traced) Close() error                { return t.tracer.Close() }

func (t *traced) Generate(seed uint64, shape plan.Shape) *plan.Plan {
	p := t.generate(seed, shape)
	real.CutPower(p)
	return t.config.addUpgrades(t.config.App.Adapt(p))
}

// Run implements Runner. The Tracer compiles the modules itself.
func (t *traced) Run(ctx context.Context, j Job) Outcome {
	o := t.run(j, func(options real.Options) (real.ExactResult, error) {
		return t.tracer.Run(ctx, j.Plan, real.ExactOptions{Options: options, Order: j.Order, Twice: j.Twice})
	})
	o.Traced = true
	return o
}

// CPUTime returns the CPU time of this process and its exited children, or 0 if it is unavailable.
func CPUTime() (total time.Duration) {
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var u syscall.Rusage
		if syscall.Getrusage(who, &u) == nil {
			total += time.Duration(u.Utime.Nano() + u.Stime.Nano())
		}
	}
	return total
}
