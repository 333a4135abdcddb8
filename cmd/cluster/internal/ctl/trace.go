package ctl

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/node"
)

func NewTraceCommand() *cobra.Command {
	var o ClientOptions
	c := &cobra.Command{
		Use:   "trace ID",
		Short: "Trace one message through all replicas",
		Long: `Collects every replica's log lines for a message sent with "cluster call --trace". ID is the trace
ID that the call printed, such as 7.1: the client's session number and the message's sequence
number. Times come from each replica's own clock and are relative to the first line.

Exit codes: 0 shown, 3 no replica logged the message or usage error.`,
		Example: `  cluster call --trace locks Acquire '["door", "alice"]'
  cluster trace 7.1`,
		Args: cli.Arguments(1, 1),
		RunE: func(c *cobra.Command, args []string) error {
			if !regexp.MustCompile(`^\d+\.\d+$`).MatchString(args[0]) {
				return cli.UsageError(c, fmt.Errorf("the ID of a message is SESSION.SEQUENCE, such as 7.1, not %q",
					args[0]))
			}
			client, err := o.client(c)
			if err != nil {
				return err
			}
			defer client.Close()
			steps, gaps := o.collectTrace(c, client, args[0])
			for end := time.Now().Add(time.Second); underWay(steps) && time.Now().Before(end); {
				time.Sleep(100 * time.Millisecond)
				steps, gaps = o.collectTrace(c, client, args[0])
			}
			if len(steps) == 0 {
				return errors.Join(fmt.Errorf("no trace of message %s: it needs cluster call --trace, "+
					"and a replica keeps only its newest lines", args[0]), gaps)
			}
			if gaps != nil {
				cli.Println(c.ErrOrStderr(), cli.Escape(gaps.Error(), "\n"))
			}
			return printTrace(c, steps, o.JSON)
		},
	}
	o.Register(c)
	timeout := c.Flags().Lookup("timeout")
	o.timeout, timeout.DefValue, timeout.Usage = silentAfter, silentAfter.String(),
		"how long to wait for a replica's answer"
	return c
}

// collectTrace returns the trace lines of a message, sorted by time. gaps is an error that names each replica that did
// not answer or has no line for the message.
func (o *ClientOptions) collectTrace(c *cobra.Command, client *node.Client, id string) (steps []shownLine, gaps error) {
	addresses, _ := o.Addresses(c) // already validated when the client was created
	for _, r := range askAll(c.Context(), o.timeout, client, addresses) {
		if r.Status == nil {
			gaps = errors.Join(gaps, fmt.Errorf("%s does not answer: %s", r.Address, r.Error))
			continue
		}
		report, err := client.Logs(c.Context(), r.Address, 1, 0)
		before := len(steps)
		for _, line := range report.Lines {
			var found bool
			if line.Text, found = strings.CutPrefix(line.Text, "trace "+id+" "); found &&
				line.Canister == 0 {
				// Accept only the replica's own lines: a canister could print the same prefix.
				steps = append(steps, shownLine{report.Node, line})
			}
		}
		if err == nil && len(steps) == before {
			err = fmt.Errorf("%s has no line of the message", r.ID)
		}
		gaps = errors.Join(gaps, err)
	}
	slices.SortStableFunc(steps, func(a, b shownLine) int { return a.Time.Compare(b.Time) })
	return steps, gaps
}

// underWay reports whether a message's trace shows a replica that has stored the message but not applied it yet. That
// is normal for a moment, since followers learn of a commit later than the client.
func underWay(steps []shownLine) bool {
	waiting := 0
	for _, s := range steps {
		switch step, _, _ := strings.Cut(s.Text, " "); step {
		case "stored":
			waiting++
		case "applied", "repeated":
			waiting--
		}
	}
	return waiting > 0
}

func printTrace(c *cobra.Command, steps []shownLine, asJSON bool) error {
	if asJSON {
		return cli.PrintJSON(c, map[string]any{"steps": steps})
	}
	for _, s := range steps {
		fmt.Fprintf(c.OutOrStdout(), "%7.1f ms  %s\n", 1000*s.Time.Sub(steps[0].Time).Seconds(),
			cli.Escape(s.Node+"  "+s.Text, ""))
	}
	return nil
}

// traceNext enables tracing for a session's next message, and prints the trace ID.
func traceNext(ctx context.Context, c *cobra.Command, session *node.Session) error {
	id, missing, err := session.TraceNext(ctx)
	if err != nil {
		return err
	}
	cli.Println(c.ErrOrStderr(), "follow this message with: cluster trace", id)
	if len(missing) > 0 {
		cli.Println(c.ErrOrStderr(), "these replicas could not be asked to log it:", strings.Join(missing, ", "))
	}
	return nil
}
