package worker

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/clustertest"
	"github.com/lockstep-raft/lockstep/examples/leases/fixed/client"
)

func TestOneWorkerAtATime(t *testing.T) {
	options := clustertest.Options{
		Programs: []clustertest.Program{{Path: "../fixed"}},
		Without:  []string{"clock"}, // the workers time the lease by their own clocks
	}
	clustertest.Run(t, options, func(c *clustertest.Client) {
		var working, turns atomic.Int32
		for _, name := range []string{"alice", "bob"} {
			c.Go(name, func(c *clustertest.Client) {
				leases, err := client.New(client.Config{URLs: c.URLs(), HTTPClient: c.HTTPClient()})
				if err != nil {
					c.Fatal(err)
				}
				job := func(ctx context.Context) {
					turns.Add(1)
					if working.Add(1) > 1 {
						c.Error("two workers do the job at once")
					}
					<-ctx.Done()
					working.Add(-1)
				}
				w := Worker{Name: name, Leases: leases, Job: job, Log: slog.New(slog.NewTextHandler(c.Output(), nil))}
				w.Run(c.Context())
			})
		}

		// Faults and outages end after 15 s. Then the work must go on.
		time.Sleep(15 * time.Second)
		before := turns.Load()
		time.Sleep(15 * time.Second)
		if turns.Load() == before {
			c.Error("no worker does the job")
		}
	})
}
