package chaoscmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/bench"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/chaosrun"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/fuzz/application"
)

// benchChaos holds the flags of `cluster bench chaos`.
type benchChaos struct {
	json   bool
	config bench.Config
	own    application.Spec
}

func NewBenchChaosCommand() *cobra.Command {
	var b benchChaos
	c := &cobra.Command{
		Use:   "chaos",
		Short: "Measure how fast chaos runs execute and find bugs",
		Long: `Measures chaos runs against the project's performance targets. The parts, as --only names them:

  - speed: simulated time per CPU second, for clusters without faults
  - drawn: faults injected and verified per CPU minute, in simulations of generated plans
  - real: the same on real processes
  - planted: the time to catch each built-in bug, using a plan that is written to trigger it
  - upstream: whether generated plans find the known defects of hashicorp/raft, and whether a
    replica survives them
  - localise: the time to locate the differing bytes in two 1 GiB states
  - linear: the time to check a million calls for linearizability

It takes four to five minutes, 3 GiB of disk and 3 GiB of memory. With --module, the part "module"
also measures simulated runs of that module.

Exit code 0 if the benchmark ran, whatever its results; 3 if it could not run.`,
		Example: `  cluster bench chaos
  cluster bench chaos --only speed,drawn
  cluster bench chaos --only module --module ./locks --seeds 10
  cluster bench chaos --json > result.json`,
		Annotations: map[string]string{
			cli.OtherLanguagesLong: testcmd.OtherLanguagesInit,
		},
		Args: cli.Arguments(0, 0),
		RunE: func(c *cobra.Command, _ []string) error { return b.run(c) },
	}
	f := c.Flags()
	f.BoolVar(&b.json, "json", false, "print JSON")
	f.StringVar(&b.config.Dir, "dir", "",
		"`directory` for the checkpoints of the part \"localise\" (default: the system's temporary directory)")
	f.StringSliceVar(&b.config.Only, "only", nil, "measure only these `parts`: "+strings.Join(bench.Parts(), ", "))
	f.Uint64Var(&b.config.Seeds, "seeds", 0,
		"number of generated plans that the parts \"drawn\" and \"module\" simulate (default 60)")
	f.Uint64Var(&b.config.RealSeeds, "real-seeds", 0,
		"number of generated plans that the part \"real\" runs (default 6)")
	testcmd.AddApplicationFlags(c, &b.own, append(testcmd.ModuleFlagNames, "workload", "tracker", "module-cache")...)
	cli.SetUsage(c, "module",
		"[NAME=]PATH of a Go package or module to measure in the part \"module\"; the others use built-in programs "+
			"(repeatable)")
	return c
}

func (b *benchChaos) run(c *cobra.Command) (err error) {
	app := cli.NewApp(c, b.own)
	defer app.Close()
	if err := b.openModules(c, app); err != nil {
		return err
	}
	config := runnerConfig(new(application.App))
	processes, err := chaosrun.Real.Open(config)
	if err != nil {
		return err
	}
	simulator, err := chaosrun.NewSimulator(config)
	if err != nil {
		return fmt.Errorf("measure chaos runs: %w", err)
	}
	defer func() { err = errors.Join(err, simulator.Close(), processes.Close()) }()
	b.config.Pool, simulator.Pool.Modules = simulator.Pool, cmp.Or(app.Spec.Cache, simulator.Pool.Modules)
	b.config.Draw = func(seed uint64) *plan.Plan { return simulator.Generate(seed, plan.Shape{}) }
	b.config.Real = func(ctx context.Context, seed uint64) (bench.RealRun, error) {
		o := processes.Run(ctx, chaosrun.Job{Plan: processes.Generate(seed, plan.Shape{})})
		if o.Err == nil && o.Verdict.Judgement == verdict.Violation {
			o.Err = errors.New(o.Verdict.Sentence)
		}
		return bench.RealRun{Verified: o.Verified, CPU: o.CPU}, o.Err
	}
	b.config.Progress = func(what string) { fmt.Fprintf(c.ErrOrStderr(), "measuring %s\n", what) }
	result, err := bench.Run(c.Context(), b.config)
	if err != nil {
		err = fmt.Errorf("measure chaos runs: %w", err)
	}
	if result == nil {
		return err
	}
	return cli.WriteFinished(c.Context(), err, func() error {
		if b.json {
			return result.WriteJSON(c.OutOrStdout())
		}
		return result.WriteText(c.OutOrStdout())
	})
}

// openModules reads the modules of --module, and sets up the benchmark's part "module" to compile and run them.
func (b *benchChaos) openModules(c *cobra.Command, app *application.App) error {
	if err := b.own.Validate(); err != nil {
		return cli.UsageError(c, err)
	}
	if only := b.config.Only; len(only) > 0 && slices.Contains(only, "module") != (len(b.own.Modules) > 0) {
		return cli.UsageError(c, errors.New("--only module and --module go together"))
	}
	if err := app.Open(c.Context()); err != nil {
		return err
	}
	if len(app.Modules) > 0 {
		b.config.Own = func(ctx context.Context, p *plan.Plan) sim.Job {
			app.Compile(ctx, canister.OptBaseline, p.Replicas...)
			load, _ := app.Load(p.Seed) // it already succeeded in Open
			return sim.Job{Plan: app.Adapt(p), Load: load}
		}
	}
	return app.ShareCompiled(false, func(text string) { fmt.Fprintln(c.ErrOrStderr(), text) }, nil)
}
