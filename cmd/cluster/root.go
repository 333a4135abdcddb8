package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/benchcmd"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/chaoscmd"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/drillcmd"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/fuzzcmd"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/initcmd"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/offline"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/serve"
)

//go:generate go test ../../fsmtest/judge/fsmcheck -run TestReference -update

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
	fullHelp := root.HelpFunc()
	root.SetHelpFunc(func(c *cobra.Command, args []string) {
		if c != root {
			fullHelp(c, args)
			return
		}
		fmt.Fprint(c.OutOrStdout(), rootHelp(root))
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
		fuzzcmd.NewFuzzCommand,
		serve.NewNodeCommand,
		ctl.NewCertsCommand,
		ctl.NewTokenCommand,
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
		drillcmd.NewDrillCommand,
		newManualCommand,
	} {
		root.AddCommand(newCommand())
	}
	return root
}
