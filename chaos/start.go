package chaos

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
)

// start starts the cluster and prepares it for the clients. If another process took one of a temporary cluster's ports,
// it tries again with new ports.
func (r *run) start(ctx context.Context) error {
	for try := 1; ; try++ {
		err := r.startOnce(ctx)
		if err == nil || !errors.Is(err, localcluster.ErrPortInUse) || try == startTries || !r.cluster.Temporary() {
			return err
		}
		r.Log.Warn("starting again with other ports", "err", err)
		if err := r.cluster.Close(); err != nil {
			return err
		}
	}
}

func (r *run) startOnce(ctx context.Context) error {
	var err error
	newRecorder := func(replicas int) (localcluster.Recorder, error) {
		if r.record != nil { // of an earlier try
			return r.record.add, nil
		}
		load := &workload.Load{Modules: r.Modules, Generated: r.Generated, Drawn: r.Drawn}
		header := history.Header{Replicas: replicas, Program: r.Version, Canisters: r.canisters(),
			Parameters: workload.HeaderParameters(load), GoMethods: workload.HeaderGoMethods(load)}
		var err error
		r.record, err = newRecord(header, r.plan(replicas), load, r.Report)
		if err == nil && r.Report != "" {
			err = report.SaveInterfaces(r.Report, r.Modules)
		}
		return r.record.add, err
	}
	if r.cluster, err = localcluster.StartRecorded(r.Cluster, newRecorder); err != nil {
		return err
	}
	if r.Started != nil {
		r.Started(r.cluster)
	}
	if r.remote, err = newRemote(r.cluster.Members()); err != nil {
		return err
	}
	r.remote.record = r.record
	ctx, cancel := context.WithCancelCause(ctx)
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		r.watchStart(ctx, cancel)
	}()
	err = r.equip(ctx)
	cause := context.Cause(ctx) // read before cancel: a failed replica explains any other error
	cancel(nil)
	<-watched
	if err != nil && cause != nil {
		return cause
	}
	return err
}

// equip waits for the cluster, starts the observer and installs the workload's canisters.
func (r *run) equip(ctx context.Context) error {
	if err := r.waitLeader(ctx); err != nil {
		return err
	}
	from := fsm.RoundNumber(0)
	if !r.cluster.Fresh() {
		var err error
		if from, err = r.remote.newestRound(ctx); err != nil {
			return err
		}
	}
	r.observer = StartObserver(ObserverConfig{
		Names: r.remote.names, Replicas: r.remote.replicas, From: from, Log: r.Log,
	})
	modules, err := r.remote.complete(ctx, r.Modules, r.Needed)
	if err != nil {
		return err
	}
	return r.installAll(ctx, slices.Clone(modules))
}

// waitLeader waits until all replicas respond and one of them is the leader.
func (r *run) waitLeader(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, readyWithin, fmt.Errorf("no leader within %v", readyWithin))
	defer cancel()
	return r.cluster.WaitReady(ctx, func() bool { return r.remote.hasLeader(ctx) })
}

// The polling interval and request timeout of watchStart.
const (
	lookEvery  = 100 * time.Millisecond
	lookWithin = 2 * time.Second
)

// watchStart polls the replicas while the cluster starts. As soon as one has failed permanently, it calls cancel with
// the errors of all failed replicas.
func (r *run) watchStart(ctx context.Context, cancel context.CancelCauseFunc) {
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	for {
		if err := r.failures(ctx); err != nil {
			cancel(err)
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// failures returns the errors of replicas that have failed permanently, or nil. Divergence from the leader is not a
// failure here: it is what the run is meant to detect.
func (r *run) failures(ctx context.Context) error {
	var errs failedReplicas
	for i, replica := range r.remote.replicas {
		if err := r.cluster.Failure(i); err != nil {
			errs = append(errs, fmt.Errorf("replica %s: %w", r.remote.names[i], err))
			continue
		}
		asking, cancel := context.WithTimeout(ctx, lookWithin)
		report, err := replica.Report(asking)
		cancel()
		if err == nil && report.Stopped != "" && !report.Diverged {
			errs = append(errs, fmt.Errorf("replica %s: %s: %s", r.remote.names[i], localcluster.ProcessFailed,
				report.Stopped))
		}
	}
	if len(errs) == 0 {
		return nil
	}
	return errs
}

// failedReplicas is an error that lists the failures of replicas that failed before the clients could start.
type failedReplicas []error

func (f failedReplicas) Error() string {
	var texts []string
	for _, err := range f {
		texts = append(texts, err.Error())
	}
	return "the cluster could not be started: " + strings.Join(texts, "; ")
}

// Unwrap returns the replicas' errors.
func (f failedReplicas) Unwrap() []error { return f }
