package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
)

// The root command's help has its list of commands between the usage and the terms.
const (
	introduction = `Lockstep is a deterministic state-machine-replication testbed. It replicates your program, a Go
package or a WebAssembly module, with Raft, and checks that all replicas have the same state.`
	usage = `Usage: cluster COMMAND. Start with "cluster run". "cluster help COMMAND" has flags and examples.`
	terms = `A round is a batch of calls in the Raft log, and its root is the hash of the whole state after it.
Fuel counts the instructions that a call executes. A Go package takes its arguments as JSON.

` + cli.OtherLanguagesTitle + `
A canister is an installed program, a principal is the ID of a caller or a canister, and Candid is
the format of arguments, whose types a .did file declares.`
)

// commandGroup is a part of the root command's help.
type commandGroup struct {
	title    string
	commands []string // paths below the root, in the order in which users need them
}

// commandGroups takes the place of cobra's groups, which are sorted by name and cannot list a subcommand. The first
// three are the three uses, and must fit on a screen of 24 lines.
var commandGroups = []commandGroup{
	{
		title:    "Run a local multi-node cluster",
		commands: []string{"run", "init", "up", "call", "query", "build", "down"},
	},
	{title: "Test determinism and fault tolerance", commands: []string{"chaos", "fuzz"}},
	{
		title:    "Snapshot, restore and rehearse recovery",
		commands: []string{"backup", "replay", "restore", "drill restore", "drill", "drill raft"},
	},
	{title: "Work with stored data", commands: []string{"import", "verify", "inspect", "diff"}},
	{title: "Manage a running cluster", commands: []string{
		"status", "logs", "trace", "fault", "list", "install", "upgrade", "stop", "start", "delete", "limits", "member",
	}},
	{title: "Deploy and measure", commands: []string{"node", "certs", "token", "bench"}},
	{title: "Other commands", commands: []string{"help", "version"}},
}

// rootHelp returns the text of cluster --help.
func rootHelp(root *cobra.Command) string {
	var help strings.Builder
	fmt.Fprintf(&help, "%s\n%s\n", introduction, usage)

	for _, group := range commandGroups {
		fmt.Fprintf(&help, "\n%s:\n", group.title)
		for _, path := range group.commands {
			c, rest, err := root.Find(strings.Fields(path))
			if err != nil || len(rest) > 0 {
				panic(fmt.Sprintf("the help lists %q, which is not a command", path))
			}
			fmt.Fprintf(&help, "  %-13s  %s\n", path, c.Short)
		}
	}

	fmt.Fprintf(&help, "\nFlags:\n%s\n\n%s\n", cli.FlagUsages(root.LocalFlags()), terms)
	return help.String()
}
