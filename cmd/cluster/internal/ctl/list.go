package ctl

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/canister"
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
		Long: `Lists each program's name, ID (the column PRINCIPAL), state, module hash and memory size. It asks
the leader or, if there is none, the first replica that responds.

Exit codes: 0 listed, 3 no replica responded or usage error.`,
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
				return o.printCanisters(c, s.Canisters)
			})
		},
	}
	o.Register(c)
	cli.SetUsage(c, "timeout", "give up after this long; a failed request is not retried")
	return c
}

func (o *ClientOptions) printCanisters(c *cobra.Command, found []node.CanisterReport) error {
	all := []listedCanister{}
	for _, f := range found {
		all = append(all, listedCanister{f.Name, canister.PrincipalText(canister.Principal(f.ID)), f.Life, f.Module,
			f.MemoryBytes})
	}
	if o.JSON {
		return cli.PrintJSON(c, all)
	}
	if len(all) == 0 {
		fmt.Fprintln(c.OutOrStdout(), "no canisters: cluster install NAME PATH installs one")
		return nil
	}
	t := cli.NewTable(c.OutOrStdout())
	fmt.Fprintln(t, "NAME\tPRINCIPAL\tSTATE\tMODULE\tMEMORY")
	for _, l := range all {
		fmt.Fprintf(t, "%s\t%s\t%s\t%.12s\t%s\n", l.Name, l.Principal, l.State, l.Module, cli.BytesText(l.MemoryBytes))
	}
	return t.Flush()
}
