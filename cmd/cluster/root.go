package main

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/benchcmd"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/certs"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/chaoscmd"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/initcmd"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/offline"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/serve"
)

import "github.com/spf13/cobra"

//go:generate go test -run TestCommandReference -update .
//go:generate go test ../../internal/fsmjudge/fsmcheck -run TestReference -update

// The root command's help has its list of commands between these two texts.
const (
	introduction = `Lockstep is a deterministic state-machine-replication testbed. It replicates your program, a Go
package or a WebAssembly module, with Raft, and checks that all replicas have the same state.

Start here:   cluster run                  a demo on three replicas
              cluster fuzz --module DIR    test your raft.FSM, or another Go package`
	terms = `A round is a batch of calls in the Raft log, and its root is the hash of the whole state after it.
Fuel counts the instructions that a call executes. A Go package takes its arguments as JSON.

` + cli.OtherLanguagesTitle + `
A canister is an installed program, a principal is the ID of a caller or a canister, and Candid is
the format of arguments, whose types a .did file declares.`
)

// newRootCommand returns the root command with all its subcommands.
func newRootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:           "cluster",
		Short:         "A deterministic state-machine-replication testbed",
		Long:          introduction + "\n\n" + terms,
		Version:       cli.BuildVersion().String(),
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	root.AddGroup(&cobra.Group{ID: cli.GroupRun, Title: "Run a local multi-node cluster:"},
		&cobra.Group{ID: cli.GroupTest, Title: "Test determinism and fault tolerance:"},
		&cobra.Group{ID: cli.GroupRestore, Title: "Snapshot, restore and rehearse recovery:"},
		&cobra.Group{ID: cli.GroupUse, Title: "Use a running cluster:"},
		&cobra.Group{ID: cli.GroupDisk, Title: "Work with stored data:"},
		&cobra.Group{ID: cli.GroupSetUp, Title: "Build, deploy and measure:"})
	fullHelp := root.HelpFunc()
	root.SetHelpFunc(func(c *cobra.Command, args []string) {
		if c != root {
			fullHelp(c, args)
			return
		}
		fmt.Fprintf(c.OutOrStdout(), "%s\n\n%s\n%s\n", introduction, c.UsageString(), terms)
	})
	cli.GroupHelp(root)
	root.SetVersionTemplate("{{.Version}}")
	root.CompletionOptions.HiddenDefaultCmd = true
	root.PersistentPreRun = cli.FirstStep
	root.SetFlagErrorFunc(cli.FlagError)
	for _, newCommand := range []func() *cobra.Command{
		chaoscmd.NewRunCommand,
		initcmd.NewInitCommand,
		initcmd.NewBuildCommand,
		serve.NewUpCommand,
		serve.NewFaultCommand,
		serve.NewDownCommand,
		chaoscmd.NewChaosCommand,
		chaoscmd.NewFuzzCommand,
		serve.NewNodeCommand,
		certs.NewCertsCommand,
		certs.NewTokenCommand,
		chaoscmd.NewChaosReplicaCommand,
		chaoscmd.NewChaosDriverCommand,
		benchcmd.NewBenchRestoreCommand,
		ctl.NewCallCommand,
		ctl.NewQueryCommand,
		ctl.NewInstallCommand,
		func() *cobra.Command { return ctl.NewUpgradeCommand(offline.RehearseUpgrade) },
		ctl.NewStopCommand,
		ctl.NewStartCommand,
		ctl.NewDeleteCommand,
		ctl.NewLimitsCommand,
		ctl.NewListCommand,
		ctl.NewStatusCommand,
		ctl.NewMemberCommand,
		offline.NewBackupCommand,
		ctl.NewLogsCommand,
		ctl.NewTraceCommand,
		cli.NewVersionCommand,
		benchcmd.NewBenchCommand,
		offline.NewVerifyCommand,
		offline.NewInspectCommand,
		offline.NewDiffCommand,
		offline.NewReplayCommand,
		offline.NewImportCommand,
		offline.NewRestoreCommand,
		chaoscmd.NewDrillCommand,
		newManualCommand,
	} {
		root.AddCommand(newCommand())
	}
	return root
}
