package benchcmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/bench/packagebench"
	"github.com/lockstep-raft/lockstep/chaos/bench/rounds"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/chaoscmd"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
)

func NewBenchCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "bench",
		Short: "Run benchmarks on this machine",
		Args:  cli.Arguments(0, 0),
		RunE: func(c *cobra.Command, _ []string) error {
			return cli.UsageError(c, fmt.Errorf("say what to measure: memory, checkpoint, chaos or rounds"))
		},
	}
	c.AddCommand(newBenchMemoryCommand(), newBenchCheckpointCommand(), chaoscmd.NewBenchChaosCommand(),
		newBenchRoundsCommand(), newReplicaCommand(bareCommand, rounds.ServeBare),
		newReplicaCommand(nativeCommand, packagebench.ServeNative))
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
