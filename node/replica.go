package node

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/node/internal/datadir"
	"github.com/lockstep-raft/lockstep/node/internal/membership"
	"github.com/lockstep-raft/lockstep/node/internal/propose"
	"github.com/lockstep-raft/lockstep/node/internal/statesync"
	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/node/outcall"
	"github.com/lockstep-raft/lockstep/node/preflight"
	"github.com/lockstep-raft/lockstep/node/watch"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// replica is one run of Raft with its stores and state machine. A node has one at a time, and opens a new one for
// each repair.
type replica struct {
	*resources

	parts       *Parts
	checkpoints Checkpoints
	machine     *fsmWrapper
	members     *membership.Manager
	sync        *statesync.Syncer // nil if the network is not a SyncNetwork
	guards      *raftguard.Guards
	raft        *raft.Raft

	clocks       *propose.Clocks
	batcher      *propose.Batcher
	reader       *propose.Reader
	watches      *watch.Hub
	outcalls     *outcall.Service
	checkpointer *checkpointer
	watcher      *datadir.Watcher
	upgradeSizes preflight.SizeMonitor
	stopPeriodic func()

	// fence cuts the replica off from its peers and its state machine when it stops, and records the reason.
	fence *raftguard.Fence
	// keepMachine leaves the state machine open when the replica is closed.
	keepMachine bool
	// installedAt is the index of the newest checkpoint that a leader sent.
	installedAt atomic.Uint64
	// quarantined holds the new path of the log and the reason, if the log was quarantined just before this replica was
	// opened. Otherwise it is empty.
	quarantined string
	// leftover returns the most up-to-date quarantined log in the data directory, or nil. Only the first call looks for
	// it.
	leftover func() *FolderReport
}

// openReplica opens the environment and starts Raft. The last argument is the error that stopped the previous replica,
// or nil.
func openReplica(res *resources, env Ground, after error) (*replica, error) {
	r := &replica{
		resources: res,
		fence:     raftguard.NewFence(),
		leftover:  sync.OnceValue(func() *FolderReport { return datadir.BestQuarantined(res.cfg.DataDir) }),
	}
	var err error
	if r.parts, err = env.Open(r.fence.Stop); err != nil {
		return nil, err
	}
	if r.parts.Entropy == nil {
		r.parts.Entropy = fsm.NewEntropy
	}
	r.checkpoints, r.outcalls = r.parts.Checkpoints, r.newOutcalls()
	r.clocks = propose.NewClocks(r.parts.Now, len(res.cfg.Peers), r.logger)
	for _, step := range []func() error{r.openMachine, func() error { return r.openGuards(after) }, r.startRaft} {
		if err := step(); err != nil {
			// If the replica was fenced, report the fence's reason, which is the root cause.
			if reason := r.fence.Err(); reason != nil {
				err = reason
			}
			return nil, errors.Join(err, r.close(wire.ErrStopping))
		}
	}
	if err := r.fence.Err(); unusable(err) {
		return nil, errors.Join(err, r.close(wire.ErrStopping))
	}
	// The replica may have stopped already for another reason. Node.supervise handles that.
	return r, nil
}

// openMachine creates the membership manager and connects it to the state machine.
func (r *replica) openMachine() (err error) {
	if err := r.loadMembers(r.parts.Marker); err != nil {
		return err
	}
	p := r.parts
	r.members, err = membership.New(membership.Config{
		ID: r.cfg.ID, ClusterID: r.cfg.ClusterID, Logger: r.logger,
		ElectionTimeout: r.cfg.ElectionTimeout, PeerTimeout: r.cfg.PeerTimeout,
		Machine: p.Machine, Logs: p.Logs, Stable: p.Stable, Checkpoints: p.Checkpoints, Marker: p.Marker,
		Handshaker: p.Greeter, Random: p.Chance, Peers: r.peers, Fence: r.fence,
		WaitLinearizable: r.waitLinearizable, OnVoters: r.clocks.SetVoters, OnChange: r.membersChanged,
	})
	if err != nil {
		return err
	}
	hooks := machineHooks{onRound: r.applied, configured: r.members.Configured, crashLoop: r.crashLoop.Load()}
	r.machine = newFSMWrapper(p, r.metrics, r.clocks, hooks)
	return nil
}

// applied is called with each applied round, before its clients are answered.
func (r *replica) applied(entry *raft.Log) {
	r.guards.Committed(entry)
	r.members.Applied(entry)
	r.outcalls.Notice()
}

// membersChanged updates the state metric: the node may have been removed, or added again.
func (r *replica) membersChanged() {
	if r.fence.Err() == nil {
		r.metrics.SetState(r.peers.VisibleState(StateRunning))
	}
}

// openGuards wraps the stores, the transport and the state machine with package raftguard.
func (r *replica) openGuards(after error) error {
	network := r.parts.Network
	if n, ok := network.(SyncNetwork); ok {
		r.sync = statesync.New(n, r.checkpoints, r.transfers, r.cfg.PeerTimeout)
		network = r.sync.Wrap(n)
	}
	conf := raftguard.Config{
		FSM: r.machine, Logs: r.metrics.Tracer.WrapLog(r.parts.Logs), Stable: r.parts.Stable, Snapshots: r.checkpoints,
		Transport: network, Marker: r.parts.Marker, Fence: r.fence, After: after, Logger: r.logger,
		SnapshotsBeside: r.sync != nil, Installed: r.installed, Tell: r.clocks.Stamp, Told: r.clocks.Observe,
		Commits: r.parts.Commits,
	}
	r.members.Intercept(&conf)
	var err error
	r.guards, err = raftguard.Open(configured(&r.cfg.Wrap, conf))
	return err
}

// untilWork returns how long the leader can wait before it must propose a round without messages, to run queued calls
// between canisters or a canister's timer. If there is no such work, or this replica is not the leader, it returns the
// time until the next check.
func (r *replica) untilWork() time.Duration {
	if r.fence.Err() != nil || r.raft.State() != raft.Leader {
		return propose.RetryInterval
	}
	// Check for pending outcalls, which a restored checkpoint or an earlier leader may have left.
	r.outcalls.Notice()
	if r.machine.HasWork() {
		return 0
	}
	due, set := r.machine.NextTimer()
	if !set {
		return propose.PollInterval
	}
	return max(0, time.Duration(due-r.clocks.RoundTime().UnixNano()))
}

func (r *replica) startRaft() error {
	lost, err := r.members.Recover(r.guards)
	if err != nil {
		return err
	}
	if r.peers.Alone() {
		if lost {
			return datadir.LostError(r.cfg.DataDir, r.cfg.ClusterID, r.cfg.ID)
		}
		r.guards.Joined()
	}
	if r.sync != nil {
		r.sync.Serve(r.guards)
	}
	conf := r.raftConfig()
	if err := r.members.PrepareBootstrap(conf); err != nil {
		return err
	}
	before, err := r.checkpoints.List()
	if err != nil {
		return err
	}
	if r.raft, err = r.guards.Start(conf); err != nil {
		if after, listErr := r.checkpoints.List(); listErr == nil && len(after) < len(before) &&
			(len(after) == 0 || after[0].Index < before[0].Index) {
			err = fmt.Errorf("%w: %w", errNoneRestored, err)
		}
		return err
	}
	r.batcher = propose.NewBatcher(r.cfg.batcherConfig(), r.raft, r.metrics, propose.Hooks{
		Attest: r.machine.Latest, Now: r.clocks.RoundTime, Ended: r.guards.Applied, Await: r.machine.Await,
		Work: r.untilWork, Leads: r.raft.LeaderCh(), ApplyTime: r.machine.timer.last,
		First: r.members.BootstrapEntry, FirstDue: r.members.UpgradeDue, Bootstrapping: r.members.Bootstrapping,
		Rules: func() fsm.Rules { return r.machine.Status().Rules }, Entropy: r.parts.Entropy,
	})
	r.reader = propose.NewReader(r.guards.ReadIndex, r.cfg.RequestTimeout)
	r.watches = watch.New(watchSource{apiReplica{r}})
	r.watcher = datadir.NewWatcher(r.parts.Check, r.fence.Stop)
	r.checkpointer = newCheckpointer(r.cfg.CheckpointEvery, r)
	r.members.Start(r.raft)
	r.batcher.Start()
	r.reader.Start()
	r.checkpointer.start()
	r.outcalls.Start()
	r.stopPeriodic = r.startPeriodic()
	if r.cfg.DataDir != "" { // no operator reads the warnings of a simulation
		r.upgradeSizes.Start(r.machine, r.logger)
	}
	return nil
}

func (r *replica) raftConfig() *raft.Config {
	conf := raft.DefaultConfig()
	conf.LocalID = raft.ServerID(r.cfg.ID)
	conf.HeartbeatTimeout = r.cfg.ElectionTimeout
	conf.ElectionTimeout = r.cfg.ElectionTimeout
	conf.LeaderLeaseTimeout = r.cfg.ElectionTimeout
	conf.CommitTimeout = max(r.cfg.ElectionTimeout/commitTimeoutShare, 5*time.Millisecond)
	conf.MaxAppendEntries = r.cfg.AppendEntries
	conf.TrailingLogs = r.cfg.TrailingLogs
	conf.SnapshotInterval = 10_000 * time.Hour
	conf.SnapshotThreshold = math.MaxUint64
	conf.ShutdownOnRemove = false
	conf.NoLegacyTelemetry = true
	conf.Logger = telemetry.NewRaftLogger(r.logger)
	return conf
}

// installed is called after a checkpoint from the leader was installed.
func (r *replica) installed(index uint64) {
	r.installedAt.Store(index)
	r.members.Installed()
	r.metrics.Installed.Inc()
	r.metrics.CheckpointsInstalled.Add(1)
	r.logger.Info("checkpoint installed from the leader", "index", index, "round", uint64(r.machine.Latest().Round))
}

// closeTimeout limits how long close waits for parts that a hung disk may block. It is a variable for tests.
var closeTimeout = 30 * time.Second

// UnfinishedError is returned by Stop if a long message, such as an installation, is still running. Nothing is lost:
// the message is in the log and runs again after the next start. The replica's files stay open until the process
// exits.
type UnfinishedError struct{ Index uint64 }

func (e *UnfinishedError) Error() string {
	return fmt.Sprintf("a message of log entry %d still runs; it runs again after the next start", e.Index)
}

// close stops the replica and closes its files. Waiting requests fail with reason.
//
// Rounds and reads in flight are awaited before Raft shuts down, since it completes none afterwards. A leader without
// a majority steps down within its lease, which completes them.
func (r *replica) close(reason error) error {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	r.crashLoop.Load().Close() // first: a round that is abandoned below is no death

	var errs []error
	if r.sync != nil {
		r.sync.Abort()
	}
	if r.raft != nil {
		ctx, abandon := context.WithCancelCause(ctx)
		defer abandon(nil)
		if r.cfg.StopGrace > 0 && errors.Is(reason, wire.ErrStopping) {
			go r.abandonMessage(ctx, abandon)
		}
		r.stopPeriodic()
		r.watches.Close()
		r.members.StopBootstrap()
		errs = append(errs, r.outcalls.Close(ctx))
		errs = append(errs, r.batcher.Close(ctx, reason), r.reader.Close(ctx, reason), r.members.StopReconciler(ctx))
		r.watcher.Close()
		r.upgradeSizes.Close()
		errs = append(errs, r.checkpointer.close(ctx))
		err := r.guards.Shutdown(ctx)
		if unfinished, ok := errors.AsType[*UnfinishedError](context.Cause(ctx)); ok {
			return unfinished
		}
		if err != nil {
			if index := r.machine.running.Load(); index != 0 {
				return &UnfinishedError{index}
			}
			return errors.Join(append(errs, err)...) // files that raft may still use stay open
		}
	}
	if r.guards != nil {
		errs = append(errs, r.guards.Close())
	}
	if r.sync != nil {
		r.sync.Close()
	}
	if r.members != nil {
		r.members.Close()
	}
	return errors.Join(append(errs, r.parts.close(r.keptMachine()))...)
}

// keptMachine returns the state machine if it stays open after the replica is closed, as it does after a divergence or
// a failure. Otherwise it returns nil.
func (r *replica) keptMachine() Machine {
	if r.keepMachine {
		return r.parts.Machine
	}
	return nil
}

// closeMachine closes the state machine, which close leaves open if r.keepMachine is set.
func (r *replica) closeMachine() error { return r.parts.Machine.Close() }

// abandonMessage runs during a shutdown. If canister code is still running after Config.StopGrace, it calls cancel with
// an *UnfinishedError so that the shutdown stops waiting, since the Wasm engine cannot be interrupted. It returns when
// ctx ends.
func (r *replica) abandonMessage(ctx context.Context, cancel context.CancelCauseFunc) {
	for wait := r.cfg.StopGrace; ctxwait.Sleep(ctx, wait); wait = propose.RetryInterval {
		if index := r.machine.running.Load(); index != 0 && len(r.machine.Status().Running) > 0 {
			cancel(&UnfinishedError{index})
		}
	}
}
