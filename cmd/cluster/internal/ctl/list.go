package ctl

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/node"
)

// listedCanister is a line of `cluster list`.
type listedCanister struct {
	Name        string `json:"name"`
	Principal   string `json:"principal"`
	State       string `json:"state"`
	Module      string `json:"module"`
	MemoryBytes uint64 `json:"memory_bytes"`
}

func NewListCommand() *cobra.Command {
	var o ClientOptions
	c := &cobra.Command{
		Use:   "list",
		Short: "List the programs of a running cluster",
		Long: `Lists each program's name, ID (the column PRINCIPAL), state, module hash and memory size. A terminal
gets no IDs if all programs are Go packages. It asks the leader or, if there is none, the first
replica that responds.

Exit codes: 0 listed, 3 no replica responded, the replica has lost committed log entries, or usage
error.`,
		Args: cli.Arguments(0, 0),
		RunE: func(c *cobra.Command, _ []string) error {
			return o.WithClient(c, func(ctx context.Context, client *node.Client) error {
				addresses, _ := o.Addresses(c) // already validated when the client was created
				s, err := client.Status(ctx, FirstReachable(ctx, client, addresses))
				if err != nil {
					return err
				}
				if s.Role != "leader" && s.LeaderHTTP != "" {
					if leads, err := client.Status(ctx, s.LeaderHTTP); err == nil {
						s = leads
					}
				}
				if err := CheckOwnLog(&s); err != nil {
					return err
				}

				all := listedCanisters(s.Canisters)
				if o.JSON {
					return cli.PrintJSON(c, all)
				}
				var terms goterms.Terms
				onTerminal := cli.NewScreen(c.OutOrStdout()).Terminal
				if onTerminal {
					terms = clusterTerms(ctx, client, addresses)
				}
				return printList(c.OutOrStdout(), all, onTerminal, terms)
			})
		},
	}
	o.Register(c)
	cli.SetUsage(c, "timeout", "give up after this long; a failed request is not retried")
	return c
}

func listedCanisters(found []node.CanisterReport) []listedCanister {
	all := []listedCanister{}
	for _, f := range found {
		all = append(all, listedCanister{f.Name, canister.PrincipalText(canister.Principal(f.ID)), f.Life, f.Module,
			f.MemoryBytes})
	}
	return all
}

// printList prints a row for each program. It leaves out the principals if terms has every program.
func printList(w io.Writer, all []listedCanister, onTerminal bool, terms goterms.Terms) error {
	if len(all) == 0 {
		noun := "canisters"
		if onTerminal {
			noun = "programs"
		}
		fmt.Fprintf(w, "no %s: cluster install NAME PATH installs one\n", noun)
		return nil
	}

	hasPrincipals := slices.ContainsFunc(all, func(l listedCanister) bool { return !terms.IsGo(l.Name) })
	t := cli.NewTable(w)
	row := func(name, principal, state, module, memory string) {
		if hasPrincipals {
			name += "\t" + principal
		}
		fmt.Fprintf(t, "%s\t%s\t%.12s\t%s\n", name, state, module, memory)
	}
	row("NAME", "PRINCIPAL", "STATE", "MODULE", "MEMORY")
	for _, l := range all {
		row(l.Name, l.Principal, l.State, l.Module, cli.BytesText(l.MemoryBytes))
	}
	return t.Flush()
}
