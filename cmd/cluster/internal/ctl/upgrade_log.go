package ctl

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/internal/guest/state"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/node"
)

// upgradeLog is the end of one replica's log before an upgrade. An upgrade has no reply, so a Go package prints its
// warnings, and the command reads them from there on.
type upgradeLog struct {
	options *ClientOptions
	address string
	next    uint64
	err     error
}

// markUpgradeLog returns nil for a module that prints no such warnings.
func (o *ClientOptions) markUpgradeLog(c *cobra.Command, module []byte) *upgradeLog {
	if !bytes.Contains(module, []byte(state.WarningPrefix)) {
		return nil
	}

	l := &upgradeLog{options: o}
	l.err = l.withClient(c, func(ctx context.Context, client *node.Client) error {
		addresses, _ := o.Addresses(c) // already validated when the client was created
		l.address = preferLeader(ctx, client, addresses)
		report, err := client.Logs(ctx, l.address, 1, 0)
		l.next = report.Next
		return err
	})
	return l
}

func (l *upgradeLog) withClient(c *cobra.Command, use func(context.Context, *node.Client) error) error {
	client, err := l.options.client(c)
	if err != nil {
		return err
	}
	defer client.Close()

	ctx, cancel := context.WithTimeout(c.Context(), min(l.options.timeout, inspectTimeout))
	defer cancel()
	return use(ctx, client)
}

// printWarnings prints the warnings of the upgrade that a round has applied.
func (l *upgradeLog) printWarnings(c *cobra.Command, name string, round uint64) {
	if l == nil {
		return
	}

	var report node.LogReport
	err := l.err
	if err == nil {
		err = l.withClient(c, func(ctx context.Context, client *node.Client) (err error) {
			report, err = l.readAfter(ctx, client, round)
			return err
		})
	}

	warn := func(text string) { cli.Printf(c.ErrOrStderr(), "warning: %s: %s\n", name, cli.Escape(text, "")) }
	program := logReader{only: name}
	for _, line := range report.Lines {
		if _, text, ok := strings.Cut(line.Text, state.WarningPrefix); ok && program.wants(&line) {
			warn(strings.TrimSpace(text))
		}
	}
	if err != nil {
		warn("could not read all warnings of the upgrade; see cluster logs: " + err.Error())
	}
}

// readAfter returns the new lines once the replica, which may not be the leader any more, has applied the round.
func (l *upgradeLog) readAfter(ctx context.Context, client *node.Client, round uint64) (node.LogReport, error) {
	for {
		status, err := client.Status(ctx, l.address)
		if err != nil {
			return node.LogReport{}, err
		}
		if status.Round >= round {
			break
		}
		ctxwait.Sleep(ctx, 50*time.Millisecond) // the next request reports a timeout
	}

	report, err := client.Logs(ctx, l.address, l.next, 0)
	if err == nil && report.Lost > 0 {
		err = errors.New("the replica has discarded some lines")
	}
	return report, err
}
