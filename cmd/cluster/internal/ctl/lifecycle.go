package ctl

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
)

func NewStopCommand() *cobra.Command {
	return newLifecycleCommand(fsm.KindStop, "Stop a program: it rejects new messages",
		`Rejects new messages to the program, and waits until its outstanding calls have returned and their
callbacks have run.`)
}

func NewStartCommand() *cobra.Command {
	return newLifecycleCommand(fsm.KindStart, "Start a stopped program again",
		`Lets the program accept messages again. Pending stop requests fail.`)
}

func NewDeleteCommand() *cobra.Command {
	return newLifecycleCommand(fsm.KindDelete, "Delete a stopped program permanently",
		`Deletes the program and all its state. It must be stopped first. Its ID is never reused.`)
}

// newLifecycleCommand returns a command whose only argument is a canister's name.
func newLifecycleCommand(kind fsm.Kind, short, long string) *cobra.Command {
	var o ClientOptions
	c := &cobra.Command{
		Use:     kind.String() + " NAME",
		Short:   short,
		Long:    long + "\n" + callExits,
		Example: "  cluster " + kind.String() + " --node 127.0.0.1:8001 game",
		Args:    cli.Arguments(1, 1),
		RunE: func(c *cobra.Command, args []string) error {
			return o.change(c, args[0], fsm.Message{Kind: kind})
		},
	}
	o.registerCaller(c)
	return c
}

func NewLimitsCommand() *cobra.Command {
	var o ClientOptions
	var name string
	c := &cobra.Command{
		Use:   "limits [NAME=NUMBER]...",
		Short: "Show or change the cluster's resource limits, or change a program's",
		Long: `Without arguments, lists the cluster's resource limits, such as MemoryBytes, or Fuel, which bounds
the instructions that one message executes. docs/reference/limits.md describes them. With
arguments, changes the cluster's limits, or one program's with --program. A change takes effect in
the same round on every replica.

A program inherits the cluster's MemoryBytes, StableBytes, Fuel, InstallFuel, ReplyBytes and
StackUnits when it is installed, and keeps them until you change them with --program. Its limits
cannot be set below its current usage.
` + callExits,
		Example: `  cluster limits --node 127.0.0.1:8001
  cluster limits --node 127.0.0.1:8001 Sessions=100 ArgBytes=1048576
  cluster limits --node 127.0.0.1:8001 --program game MemoryBytes=1GiB Fuel=1000000`,
		Args: cobra.ArbitraryArgs,
		RunE: func(c *cobra.Command, args []string) error {
			switch {
			case len(args) > 0:
				return o.change(c, name, fsm.Message{Kind: fsm.KindLimits, Arg: []byte(strings.Join(args, " "))})
			case name != "" && cli.NewScreen(c.ErrOrStderr()).Terminal:
				return cli.UsageError(c, errors.New("--program needs a limit to change, such as Fuel=1000000"))
			case name != "":
				return cli.UsageError(c, errors.New("--canister without a limit to change: cluster call aaaaa-aa "+
					"canister_status shows a canister's limits"))
			}
			return o.WithClient(c, func(ctx context.Context,
				client *node.Client) error {
				return o.listLimits(ctx, c, client)
			})
		},
	}
	c.Flags().StringVar(&name, "canister", "", "change the limits of this program (alias: --program)")
	cli.Alias(c, "program", "canister")
	o.registerCaller(c)
	return c
}

// listLimits prints the limits of the cluster.
func (o *ClientOptions) listLimits(ctx context.Context, c *cobra.Command, client *node.Client) error {
	limits, err := client.Limits(ctx)
	if err != nil {
		return &cli.ExitError{Code: cli.ExitFault, Err: err}
	}
	if o.JSON {
		return cli.PrintJSON(c, limits)
	}
	for _, limit := range slices.Sorted(maps.Keys(limits)) {
		fmt.Fprintf(c.OutOrStdout(), "%s=%d\n", limit, limits[limit])
	}
	return nil
}
