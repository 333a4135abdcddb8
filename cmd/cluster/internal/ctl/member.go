package ctl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/node"
)

func NewMemberCommand() *cobra.Command {
	c := &cobra.Command{
		Use:     "member",
		Aliases: []string{"members"},
		Short:   "List, add, remove and replace the replicas of a running cluster",
		Long: `Changes the membership of a running cluster, one change at a time. The cluster stores each change
and completes it automatically, even if the leader changes. After the first change, the stored
membership overrides the --peer flags of "cluster node", so you need not update them.

A voter is not removed while another is joining, or if the remaining reachable voters would not form
a quorum.`,
		Args: cli.Arguments(0, 0),
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(newMemberListCommand())
	for _, a := range memberActions {
		c.AddCommand(a.command())
	}
	return c
}

func newMemberListCommand() *cobra.Command {
	var o ClientOptions
	c := &cobra.Command{Use: "list", Short: "Show the members and any change in progress",
		Example: "  cluster member list", Args: cli.Arguments(0, 0),
		Long: "Asks the leader for the members. Without a leader, cluster status shows each replica's view.",
		RunE: func(c *cobra.Command, _ []string) error {
			return o.WithClient(c, func(ctx context.Context, client *node.Client) error {
				report, err := client.Members(ctx)
				if err != nil {
					return callFailed("list members", err)
				}
				return printMembers(c, report, o.JSON)
			})
		}}
	o.Register(c)
	return c
}

// memberAction is a command that changes the members.
type memberAction struct {
	name, args, short, long, example string
	// starts is set if the operator must start a replica before the change can complete.
	starts bool
}

var memberActions = []memberAction{
	{"add", "ID[=RAFT,HTTP]", "Add a replica, which becomes a voter once it has caught up",
		"RAFT and HTTP are the host:port addresses at which the new replica serves peers and clients.\n" +
			"Prints the command that starts it. For an existing member, give only the ID: this cancels its\n" +
			"pending change and makes the member a voter again.",
		"n4=10.0.0.4:7000,10.0.0.4:8000", true},
	{"remove", "ID", "Remove a replica from the cluster",
		"If it is the leader, it first transfers leadership. The removed replica stops serving and can be\n" +
			"shut down. Its data directory is kept.", "n3", false},
	{"replace", "OLD [NEW=RAFT,HTTP]", "Replace a replica's lost or broken disk, or replace the replica with a new one",
		"With only OLD, that replica becomes a non-voter. Restart it on the new disk, and it votes again\n" +
			"once it has caught up.\n" +
			"With NEW, the new replica joins and then OLD is removed. RAFT and HTTP are the host:port\n" +
			"addresses at which NEW serves peers and clients.",
		"n2\n  cluster member replace n2 n5=10.0.0.5:7000,10.0.0.5:8000", true},
	{"move", "ID=RAFT,HTTP", "Change a replica's addresses",
		"RAFT and HTTP are the new host:port addresses at which it serves peers and clients.\n" +
			"Stop the replica at its old addresses first.", "n2=10.0.0.12:7000,10.0.0.12:8000", false},
	{"demote", "ID", "Make a replica a non-voter",
		"The replica still executes every round. Use cluster member add to make it a voter again.", "n4", false},
}

func (a memberAction) command() *cobra.Command {
	var o ClientOptions
	success := "the change is complete"
	if a.starts {
		success += ", or continues once you start the replica"
	}
	c := &cobra.Command{Use: a.name + " " + a.args, Short: a.short,
		Example: "  cluster member " + a.name + " " + a.example, Args: cli.Arguments(1, len(strings.Fields(a.args))),
		Long: a.short + ".\n" + a.long + "\n\nExit codes: 0 " + success + ";\n" +
			"2 not finished within --timeout, or outcome unknown; 3 refused or usage error.",
		RunE: func(c *cobra.Command, args []string) error {
			change, err := a.parse(args)
			if err != nil {
				return cli.UsageError(c, err)
			}
			var report node.MembersReport
			if err := o.WithClient(c, func(ctx context.Context, client *node.Client) error {
				report, err = beginChange(ctx, client, change)
				return err
			}); err != nil {
				return err
			}
			if report, err = awaitChange(c, o, change, report); err != nil {
				return err
			}
			if err := printMembers(c, report, o.JSON); err != nil || o.JSON || !a.starts {
				return err
			}
			return printStart(c.OutOrStdout(), report, change)
		}}
	o.Register(c)
	cli.SetUsage(c, "timeout",
		"how long to wait for the cluster to accept the change, and then again for the change to finish")
	return c
}

func (a memberAction) parse(args []string) (node.MemberChange, error) {
	change := node.MemberChange{Action: a.name, ID: args[len(args)-1]}
	if strings.Contains(change.ID, "=") || a.name == "move" {
		p, err := cli.ParsePeer(change.ID)
		if err != nil {
			return change, errors.New(strings.TrimPrefix(err.Error(), "--peer "))
		}
		change.ID, change.Raft, change.HTTP = p.ID, p.Raft, p.HTTP
	}
	if len(args) == 2 && args[0] != change.ID {
		change.Old = args[0]
	}
	return change, nil
}

// beginChange requests a membership change. If the response to a removal is lost, it checks the member list, and
// succeeds if the member is gone.
func beginChange(ctx context.Context, client *node.Client, change node.MemberChange) (node.MembersReport, error) {
	report, err := client.ChangeMembers(ctx, change)
	var failed *node.CallError
	if errors.As(err, &failed) && failed.Outcome == node.OutcomeUnknown && change.Action == "remove" {
		if now, err := client.Members(ctx); err == nil && findMember(now, change.ID).ID == "" {
			return now, nil
		}
	}
	if err != nil {
		return report, callFailed(change.Action+" "+change.ID, err)
	}
	return report, nil
}

// findMember returns the member with the given ID, or the zero value.
func findMember(report node.MembersReport, id string) node.MemberReport {
	if i := slices.IndexFunc(report.Members, func(m node.MemberReport) bool { return m.ID == id }); i >= 0 {
		return report.Members[i]
	}
	return node.MemberReport{}
}

// awaitChange waits until a membership change is complete, or cannot continue until the operator starts a replica. It
// does not wait for a move. It polls all members, since the replica named by --node may be the one that leaves.
func awaitChange(c *cobra.Command, o ClientOptions, change node.MemberChange,
	report node.MembersReport) (node.MembersReport, error) {
	pending := func() bool {
		m := findMember(report, change.ID)
		return change.Action != "move" && (m.Change == "leaving" || m.Change != "" && m.Voter)
	}
	o.nodes, _ = o.Addresses(c) // already validated for the first call
	for _, m := range report.Members {
		if !slices.Contains(o.nodes, m.HTTP) && m.HTTP != "" {
			o.nodes = append(o.nodes, m.HTTP)
		}
	}
	err := o.WithClient(c, func(ctx context.Context, client *node.Client) error {
		for said := time.Now(); pending(); {
			if time.Sleep(50 * time.Millisecond); time.Since(said) > time.Second {
				cli.Println(c.ErrOrStderr(), strings.TrimSuffix(fmt.Sprintf("%s is %s: %s", change.ID,
					findMember(report, change.ID).Change, report.Waits), ": "))
				said = time.Now().Add(4 * time.Second)
			}
			now, err := client.Members(ctx)
			if err != nil {
				return &cli.ExitError{Code: cli.ExitUndecided,
					Err: fmt.Errorf("%s %s has begun, and the cluster will complete it: see cluster member list: %w",
						change.Action, change.ID, err)}
			}
			report = now
		}
		if m := findMember(report, change.ID); change.Action == "remove" && m.ID != "" ||
			change.Action == "demote" && m.Voter {
			return fmt.Errorf("%s %s was cancelled by another command", change.Action, change.ID)
		}
		return nil
	})
	return report, err
}

func printMembers(c *cobra.Command, report node.MembersReport, asJSON bool) error {
	if asJSON {
		return cli.PrintJSON(c, report)
	}
	t := cli.NewTable(c.OutOrStdout())
	fmt.Fprintln(t, "MEMBER\tRAFT\tHTTP\tROLE\tCHANGE")
	for _, m := range report.Members {
		role := "non-voter"
		if m.ID == report.Leader {
			role = "leader"
		} else if m.Voter {
			role = "voter"
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\n", m.ID, cli.OrDash(m.Raft), cli.OrDash(m.HTTP), role,
			cli.OrDash(strings.TrimSuffix(m.Change+":"+m.Replaces, ":")))
	}
	if report.Waits != "" {
		fmt.Fprintf(t, "The change waits: %s.\n", report.Waits)
	}
	return t.Flush()
}

// printStart prints the command that starts the replica named in change, if that replica is joining.
func printStart(w io.Writer, report node.MembersReport, change node.MemberChange) error {
	m := findMember(report, change.ID)
	if m.Change != "joining" {
		return nil
	}
	text := "Start " + m.ID + " unless it runs"
	if change.Action == "replace" && change.Old == "" {
		text = "Stop " + m.ID + ", and start it with an empty folder"
	}
	text += fmt.Sprintf(". Add --certs and --tokens, or --expose, if the others have them:\n"+
		"  cluster node --id %s --cluster-id %s --data DIR --raft %s --http %s",
		m.ID, report.Cluster, m.Raft, m.HTTP)
	for _, p := range report.Members {
		if p.ID != m.ID && (p.ID != m.Replaces || len(report.Members) == 2) {
			text += fmt.Sprintf(" --peer %s=%s,%s", p.ID, p.Raft, p.HTTP)
		}
	}
	_, err := cli.Printf(w, "\n%s\nIt votes when it has caught up: cluster status --wait\n", text)
	return err
}
