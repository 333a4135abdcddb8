package ctl

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/node"
)

// busyPollEvery is how often a command that waits for a result asks the replicas whether slow methods are holding up
// rounds. It asks while it waits, because asking after --timeout has expired would make the command overrun it.
const busyPollEvery = time.Second

// watchBusy polls the replicas' status in the background until stop is called. stop returns the newest status in which
// a replica was busy with slow methods, or nil. observe, unless it is nil, gets every status, on several goroutines.
func watchBusy(ctx context.Context, client *node.Client, addresses []string,
	observe func(*node.StatusReport)) (stop func() *node.StatusReport) {
	var (
		newest  atomic.Pointer[node.StatusReport]
		pollers sync.WaitGroup
	)
	ctx, cancel := context.WithCancel(ctx)
	for _, address := range addresses {
		pollers.Go(func() {
			for ctxwait.Sleep(ctx, busyPollEvery) {
				status, err := client.Status(ctx, address)
				if err == nil && status.Busy != nil {
					newest.Store(&status)
				}
				if err == nil && observe != nil {
					observe(&status)
				}
			}
		})
	}
	return func() *node.StatusReport {
		cancel()
		pollers.Wait()
		return newest.Load()
	}
}

// withBusyAdvice adds the methods that held up rounds to the error of a command that timed out. It keeps the exit code.
func withBusyAdvice(c *cobra.Command, err error, status *node.StatusReport) error {
	advice := fmt.Sprintf("%s was busy running %s. To wait for slow rounds, give a longer --timeout",
		status.Node, cli.Escape(strings.Join(status.Busy.Methods, ", "), ""))
	if c.Flags().Lookup("stale") != nil && slices.ContainsFunc(status.Busy.Methods, isUpgrade) {
		advice += ". A query with --stale is answered during an upgrade"
	}
	return withAdvice(err, advice)
}
