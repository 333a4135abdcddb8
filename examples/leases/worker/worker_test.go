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

func newWorker(c *clustertest.Client, name string, job func(context.Context)) *Worker {
	leases, err := client.New(client.Config{URLs: c.URLs(), HTTPClient: c.HTTPClient(), WatchTimeout: WatchTimeout})
	if err != nil {
		c.Fatal(err)
	}
	return &Worker{Name: name, Leases: leases, Job: job, Log: slog.New(slog.NewTextHandler(c.Output(), nil))}
}

func TestOneWorkerAtATime(t *testing.T) {
	options := clustertest.Options{
		Programs: []clustertest.Program{{Path: "../fixed"}},
		Without:  []string{"clock"}, // the workers time the lease by their own clocks
	}
	clustertest.Run(t, options, func(c *clustertest.Client) {
		var working, turns atomic.Int32
		for _, name := range []string{"alice", "bob"} {
			c.Go(name, func(c *clustertest.Client) {
				job := func(ctx context.Context) {
					turns.Add(1)
					if working.Add(1) > 1 {
						c.Error("two workers do the job at once")
					}
					<-ctx.Done()
					working.Add(-1)
				}
				newWorker(c, name, job).Run(c.Context())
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

func TestWorkerReportsAnOutage(t *testing.T) {
	clustertest.Run(t, clustertest.Options{Programs: []clustertest.Program{{Path: "../fixed"}}, Seeds: 1},
		func(c *clustertest.Client) {
			var worker atomic.Pointer[Worker]
			c.Go("alice", func(c *clustertest.Client) {
				worker.Store(newWorker(c, "alice", func(ctx context.Context) { <-ctx.Done() }))
				worker.Load().Run(c.Context())
			})

			// The generated faults and outages have ended by then.
			time.Sleep(20 * time.Second)
			c.Fault("for 25s refuse process=alice")
			if time.Sleep(20 * time.Second); !worker.Load().IsCutOff() {
				c.Error("the worker has not noticed the outage")
			}
			if time.Sleep(15 * time.Second); worker.Load().IsCutOff() {
				c.Error("the worker has not noticed the end of the outage")
			}
		})
}
