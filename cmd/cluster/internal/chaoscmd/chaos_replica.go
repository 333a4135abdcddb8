package chaoscmd

import (
	"os"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/real"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
)

// replicaCommand is the hidden command that `cluster chaos --real` starts: one replica that reports its events on
// descriptor 3.
const replicaCommand = "chaos-replica"

func NewChaosReplicaCommand() *cobra.Command {
	return &cobra.Command{
		Use:    replicaCommand + " CONFIGURATION",
		Hidden: true,
		Args:   cli.Arguments(1, 1),
		RunE: func(c *cobra.Command, args []string) error {
			events := os.NewFile(3, "events")
			if code := real.Serve(args[0], c.InOrStdin(), events, c.ErrOrStderr()); code != 0 {
				return &cli.ExitError{Code: code}
			}
			return nil
		},
	}
}

// driverCommand is the hidden command that `cluster chaos --real --exact` starts under the tracer. It runs one plan.
const driverCommand = "chaos-driver"

func NewChaosDriverCommand() *cobra.Command {
	return &cobra.Command{
		Use:    driverCommand,
		Hidden: true,
		Args:   cli.Arguments(0, 0),
		RunE:   func(*cobra.Command, []string) error { return real.Drive(os.Stdin, os.Stdout) },
	}
}
