package benchcmd

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/chaoscmd"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/memstore/bench"
)

func NewBenchCommand() *cobra.Command {
	c := &cobra.Command{
		Use:     "bench",
		Short:   "Run benchmarks on this machine",
		GroupID: cli.GroupRun,
		Args:    cli.Arguments(0, 0),
		RunE: func(c *cobra.Command, _ []string) error {
			return cli.UsageError(c, fmt.Errorf("say what to measure: memory, checkpoint, chaos or rounds"))
		},
	}
	c.AddCommand(newBenchMemoryCommand(), newBenchCheckpointCommand(), chaoscmd.NewBenchChaosCommand(),
		newBenchRoundsCommand(), newBareReplicaCommand())
	for _, measurement := range c.Commands() {
		measurement.RunE = interruptibly(measurement.RunE)
	}
	return c
}

// interruptibly wraps a benchmark command so that Ctrl-C cancels its context instead of killing the process. The
// benchmark can then remove its files, which may be gigabytes.
func interruptibly(run func(*cobra.Command, []string) error) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		ctx, forget := cli.CancelledBySignal(c, "ending the measurement and removing its files")
		defer forget()
		c.SetContext(ctx)
		return run(c, args)
	}
}

// benchMemory holds the flags of `cluster bench memory`.
type benchMemory struct {
	json   bool
	svg    string
	budget time.Duration
	only   []string
}

func newBenchMemoryCommand() *cobra.Command {
	var b benchMemory
	c := &cobra.Command{
		Use:   "memory",
		Short: "Compare the trackers, the mechanisms that find the pages a message has written",
		Long: `A tracker is the mechanism that finds the memory pages that a message has written. This command runs
Wasm messages under every tracker, interleaved in one process, and prints the cost per message. It
measures a mixed workload and the project's performance targets. It then measures a matrix of cases:
update or query; read, write or both; several access patterns; and pages that come from a
checkpoint, are already dirty, or are fresh. Costs are CPU time, so other load on the machine has
little effect. It takes up to three minutes.

Exit code 0 if the benchmark ran, whatever its results; 3 if it could not run.`,
		Example: `  cluster bench memory
  cluster bench memory --only mixed
  cluster bench memory --json > result.json
  cluster bench memory --svg picture.svg`,
		Args: cli.Arguments(0, 0),
		RunE: func(c *cobra.Command, _ []string) error { return b.run(c) },
	}
	c.Flags().BoolVar(&b.json, "json", false, "print JSON")
	c.Flags().StringVar(&b.svg, "svg", "", "also write a chart of the mixed workload to this `file`")
	c.Flags().StringSliceVar(&b.only, "only", nil, "measure only these `parts`: "+strings.Join(bench.Parts(), ", "))
	c.Flags().DurationVar(&b.budget, "budget", 0,
		"time limit for the last phase, which measures every combination of message type, access pattern and page "+
			"state; cases that do not fit are reported as skipped (0: until three minutes after the command started)")
	return c
}

func (b *benchMemory) run(c *cobra.Command) error {
	ctx, stop := context.WithCancel(c.Context())
	defer stop()
	result, err := bench.Run(ctx, bench.Config{Budget: b.budget, Only: b.only, Progress: func(what string) {
		fmt.Fprintf(c.ErrOrStderr(), "measuring %s\n", what)
	}})
	if err != nil {
		return fmt.Errorf("measure memory: %w", err)
	}
	if b.svg != "" {
		if err := drawTo(b.svg, result); err != nil {
			return err
		}
	}
	if b.json {
		return result.WriteJSON(c.OutOrStdout())
	}
	return result.WriteText(c.OutOrStdout())
}

func drawTo(name string, result *bench.Result) error {
	file, err := os.Create(name)
	if err != nil {
		return fmt.Errorf("draw: %w", err)
	}
	err = result.WriteSVG(file)
	if closeErr := file.Close(); err == nil {
		err = closeErr
	}
	if err != nil {
		return fmt.Errorf("write the chart %s: %w", name, err)
	}
	return nil
}
