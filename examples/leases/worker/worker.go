// Package worker does a job that only one process may do at a time, under a lease of the lease service.
package worker

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	leases "github.com/lockstep-raft/lockstep/examples/leases/fixed"
	"github.com/lockstep-raft/lockstep/examples/leases/fixed/client"
)

// WatchTimeout is for the Config of a worker's client. Without one, an outage looks like a lock that stays taken.
const WatchTimeout = 10 * time.Second

const (
	lock = "job"
	// retryEvery is the pause after a failure.
	retryEvery = 300 * time.Millisecond
)

// Worker takes turns at a job with other workers.
type Worker struct {
	Name   string
	Leases *client.Client
	// Job works until its context ends.
	Job func(context.Context)
	Log *slog.Logger

	isCutOff atomic.Bool
}

// IsCutOff reports whether the worker has lost the cluster, so that a health check can fail.
func (w *Worker) IsCutOff() bool { return w.isCutOff.Load() }

// Run does the job whenever the worker gets the lease, until ctx ends.
func (w *Worker) Run(ctx context.Context) {
	for ctx.Err() == nil {
		err := w.awaitFreeLock(ctx)
		if err == nil {
			err = w.takeTurn(ctx)
		}
		if err == nil || errors.Is(err, leases.ErrBusy) || ctx.Err() != nil {
			continue
		}

		w.Log.Warn("no lease", "err", err)
		select {
		case <-ctx.Done():
		case <-time.After(retryEvery):
		}
	}
}

// awaitFreeLock returns once the lock has no holder, which may be at once. Each turn needs a new watch: one that has
// seen the lock free would not report that it is still free after a failed attempt.
func (w *Worker) awaitFreeLock(ctx context.Context) error {
	for holder, err := range w.Leases.WatchHolder(ctx, lock) {
		w.isCutOff.Store(errors.Is(err, client.ErrCutOff))
		if err != nil || holder == "" {
			return err
		}
	}
	return nil
}

func (w *Worker) takeTurn(ctx context.Context) error {
	asked := time.Now()
	call, cancel := context.WithTimeout(ctx, leases.TTL)
	defer cancel()
	lease, err := w.Leases.Acquire(call, lock, w.Name)
	if err != nil {
		return err
	}

	// The lease began at some time after the request, and the reply may have been slow.
	turn, cancel := context.WithDeadline(ctx, asked.Add(leases.TTL))
	defer cancel()
	if turn.Err() == nil {
		w.Log.Info("working", "token", lease.Token)
		w.Job(turn)
	}
	return nil
}
