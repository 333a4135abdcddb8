package main

import (
	"os"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
)

// newManualCommand returns the hidden command that writes man pages, for use in distribution packages.
func newManualCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "manual DIR",
		Short:  "Write manual pages",
		Hidden: true,
		Args:   cli.Arguments(1, 1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return err
			}
			cli.InlineOtherLanguages(c.Root())
			undated := time.Unix(0, 0).UTC() // keeps the pages reproducible
			return doc.GenManTree(c.Root(),
				&doc.GenManHeader{Section: "1", Source: "Lockstep", Manual: "Lockstep", Date: &undated}, args[0])
		},
	}
}
