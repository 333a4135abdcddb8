package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/internal/host/hostlimit"
	"github.com/lockstep-raft/lockstep/node/internal/mapping"
	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/raftguard"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// checkpointer takes a checkpoint after a set number of rounds or log bytes, and after a checkpoint was found corrupt.
// Raft's own time-based snapshots are disabled.
type checkpointer struct {
	every   uint64
	budget  *logSizeLimit
	hold    logHold
	dataDir string
	machine *fsmWrapper
	raft    *raft.Raft
	store   Checkpoints
	log     raft.LogStore
	logger  *slog.Logger
	metrics *telemetry.Metrics
	disk    *telemetry.DiskMonitor
	corrupt <-chan struct{}
	// guardedLog is log as raft sees it.
	guardedLog raft.LogStore
	// stop ends the replica.
	stop func(error)
	// failed is called after a failed checkpoint, to check whether the data directory still exists.
	failed func()
	// mapper is nil if the replica never maps its state.
	mapper *mapping.Mapper

	// asked receives requests for an immediate checkpoint.
	asked chan checkpointRequest
	// ctx ends when the checkpointer is closed.
	ctx  context.Context
	quit context.CancelFunc
	loop sync.WaitGroup

	// mu guards the fields below.
	mu      sync.Mutex
	saved   uint64 // round of the newest checkpoint taken
	taken   time.Time
	failure string
	listed  []*raft.SnapshotMeta // the store's checkpoints at the last call of status
}

// checkpointRequest asks for an immediate checkpoint. tried has room for the outcome of the attempt.
type checkpointRequest struct {
	isOptional bool
	tried      chan error
}

func newCheckpointer(every uint64, r *replica) *checkpointer {
	ctx, quit := context.WithCancel(context.Background())
	c := &checkpointer{
		every:      every,
		dataDir:    r.cfg.DataDir,
		guardedLog: r.guards.Log(),
		machine:    r.machine,
		raft:       r.raft,
		store:      r.checkpoints,
		log:        r.parts.Logs,
		logger:     r.logger,
		budget:     newLogSizeLimit(&r.cfg, r.checkpoints),
		metrics:    r.metrics,
		disk:       r.disk,
		corrupt:    r.parts.Damaged,
		stop:       r.fence.Stop,
		failed:     r.watcher.CheckNow,
		asked:      make(chan checkpointRequest),
		ctx:        ctx,
		quit:       quit,
	}
	c.mapper = c.newMapper(r)
	return c
}

func (c *checkpointer) start() { c.loop.Go(c.run) }

// close stops the checkpointer. It aborts any checkpoint or merge of checkpoint files in progress, and waits for that.
func (c *checkpointer) close(ctx context.Context) error {
	c.quit()
	var closing error
	c.loop.Go(func() { closing = c.store.Close() })
	if err := ctxwait.Group(ctx, &c.loop, "the running checkpoint to abort"); err != nil {
		return err
	}
	return closing
}

// quitting reports whether the replica is closing. An aborted checkpoint then does not count as a failure.
func (c *checkpointer) quitting() bool { return c.ctx.Err() != nil }

// run takes a checkpoint whenever one is due or asked for. last is the round from which the interval counts.
func (c *checkpointer) run() {
	var polls <-chan time.Time
	if c.mapper != nil {
		polls = time.Tick(c.mapper.Interval())
	}

	restored := c.machine.restored.Load()
	last := c.resumeSchedule(restored)
	for !c.quitting() {
		replace := false
		select {
		case <-polls:
			c.mapper.Poll(c.ctx)
			continue
		case request := <-c.asked:
			saved, err := c.serve(request)
			last = max(last, saved)
			request.tried <- err
			continue
		case <-c.machine.applied:
		case <-c.corrupt:
			replace = true
		case <-c.ctx.Done():
			return
		}

		round := uint64(c.machine.Latest().Round)
		if installed := c.machine.restored.Load(); installed != restored { // a checkpoint from the leader counts too
			restored = installed
			last = max(last, installed)
		}
		due := round >= last+c.every || replace || c.budget.due(c.machine.appliedBytes.Load())
		if !due {
			continue
		}

		// If this checkpoint fails, the next attempt comes after another full interval.
		last = round
		take := c.take
		if replace {
			take = c.replaceCorrupt
		}
		if saved, err := take(); err == nil {
			last = saved
		}
	}
}

// now takes a checkpoint as soon as any running one has ended. It returns nil once the newest checkpoint covers all
// rounds applied before the call.
func (c *checkpointer) now(ctx context.Context, isOptional bool) error {
	request := checkpointRequest{isOptional: isOptional, tried: make(chan error, 1)}
	select {
	case c.asked <- request:
	case <-c.ctx.Done():
		return wire.Refused(wire.ErrStopping)
	case <-ctx.Done():
		return wire.Refused(fmt.Errorf("wait for the running checkpoint: %w", context.Cause(ctx)))
	}

	var err error
	select {
	case err = <-request.tried:
		if c.quitting() {
			return wire.Refused(wire.ErrStopping)
		}
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	if err != nil {
		return wire.Refused(fmt.Errorf("take a checkpoint: %w", err))
	}
	return nil
}

// serve takes the requested checkpoint. saved is its round if it is a regular one, and otherwise 0.
func (c *checkpointer) serve(request checkpointRequest) (saved uint64, _ error) {
	if request.isOptional {
		if c.isDiskTight() {
			return 0, errors.New("the disk has too little room for an extra one")
		}
		if err := c.takeOptional(); err != nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) {
			return 0, hostlimit.Explain(err)
		}
		return 0, nil
	}

	round, err := c.take()
	if err == nil {
		return round, nil
	}
	if errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return 0, nil
	}
	return 0, hostlimit.Explain(err)
}

// replaceCorrupt takes a new checkpoint after a corrupt one was quarantined, so that there is one to send to followers.
// Checkpoints share files, so it first verifies all of them: otherwise the new one could inherit the corrupt file. If
// the new checkpoint is corrupt too, it stops the replica: the live state, whose pages are mapped from checkpoint
// files, must then be corrupt.
func (c *checkpointer) replaceCorrupt() (round uint64, err error) {
	c.logger.Info("verifying all checkpoints, and replacing the corrupt one",
		"round", uint64(c.machine.Latest().Round))
	_ = c.readAll() // quarantines the corrupt ones

	round, err = c.take()
	if err == nil {
		if err := c.readAll(); snapshot.IsDamage(err) {
			c.stop(&raftguard.StorageError{
				Op:  "replace a corrupt checkpoint",
				Err: fmt.Errorf("the state in memory is corrupt as well, restart the node: %w", err),
			})
		}
	}

	select {
	case <-c.corrupt: // drop the signal that readAll caused
	default:
	}
	return round, err
}

// readAll verifies all checkpoints by reading every byte. The store quarantines those that turn out to be corrupt.
func (c *checkpointer) readAll() error {
	metas, err := c.store.List()
	if err != nil {
		return err
	}
	var errs []error
	for _, meta := range metas {
		_, reader, err := c.store.Open(meta.ID)
		if err == nil {
			_, err = io.Copy(io.Discard, &untilQuit{reader, c})
			err = errors.Join(err, reader.Close())
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// untilQuit is a reader that fails once the replica is closing.
type untilQuit struct {
	io.Reader
	c *checkpointer
}

// Read implements io.Reader.
func (u *untilQuit) Read(p []byte) (int, error) {
	if u.c.quitting() {
		return 0, wire.ErrStopping
	}
	return u.Reader.Read(p)
}

// snapshot makes raft take a regular checkpoint, and compact the log so that it stays within the logSizeLimit,
// apart from the logHold.
func (c *checkpointer) snapshot() error {
	now := logMark{index: c.machine.Status().Index, bytes: c.machine.appliedBytes.Load()}
	trailing := c.budget.checkpoint(now)
	upTo := c.heldAfter(now)
	if err := c.setTrailingLogs(trailing); err != nil {
		return err
	}

	// The whole log stays until there is a second checkpoint. Raftguard would take an optional one for the first.
	if regular, newest := c.newestIndexes(); regular == 0 && newest > 0 {
		return c.snapshotKeepingLog()
	}
	if upTo < now.index {
		return c.snapshotHoldingLog(trailing, upTo)
	}
	return c.raft.Snapshot().Error()
}

// snapshotKeepingLog makes raft take a checkpoint, and remove no log entry.
func (c *checkpointer) snapshotKeepingLog() error {
	usual := c.raft.ReloadableConfig().TrailingLogs
	if err := c.setTrailingLogs(math.MaxUint64); err != nil {
		return err
	}
	err := c.raft.Snapshot().Error()
	return errors.Join(err, c.setTrailingLogs(usual))
}

func (c *checkpointer) setTrailingLogs(entries uint64) error {
	conf := c.raft.ReloadableConfig()
	if conf.TrailingLogs == entries {
		return nil
	}
	conf.TrailingLogs = entries
	return c.raft.ReloadConfig(conf)
}

// take writes a regular checkpoint and returns its round. It logs and records a real failure.
func (c *checkpointer) take() (round uint64, _ error) {
	err := c.recorded(c.snapshot)
	round = c.machine.captured.Load()
	if errors.Is(err, raft.ErrRaftShutdown) || errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return round, err
	}
	if isBehindMembers(err) {
		c.logger.Info("checkpoint postponed until the replica has caught up", "round", round)
		return round, err
	}
	if err != nil && c.quitting() {
		c.logger.Info("checkpoint aborted because the replica is stopping; its log has the same data",
			"round", round, "why", err)
		return round, err
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		c.failure = hostlimit.Explain(err).Error()
		c.metrics.CheckpointsFailed.Inc()
		c.metrics.CheckpointsNotTaken.Add(1)
		c.logger.Error("checkpoint failed; the log grows until one succeeds", "round", round, "err", err)
		c.failed()
		return round, err
	}
	c.failure = ""
	return round, nil
}

// isBehindMembers reports whether raft has declined a checkpoint because the state machine has yet to apply a committed
// change of the members, as in a new member that catches up. Raft has no error value for that.
func isBehindMembers(err error) bool {
	return err != nil && strings.HasPrefix(err.Error(), "cannot take snapshot now")
}

// recorded calls write. If that has written a checkpoint, it records it in the status, the metrics and the log.
func (c *checkpointer) recorded(write func() error) error {
	start := time.Now()
	if err := write(); err != nil {
		return err
	}
	round, took := c.machine.captured.Load(), time.Since(start)

	c.mu.Lock()
	defer c.mu.Unlock()
	c.saved = round
	c.taken = time.Now()

	c.metrics.CheckpointSeconds.Observe(took.Seconds())
	c.metrics.CheckpointsTaken.Add(1)
	if metas, err := c.store.List(); err == nil && len(metas) > 0 {
		c.metrics.CheckpointBytes.Set(float64(metas[0].Size))
	}
	c.logger.Info("checkpoint taken", "round", round, "took", took.Round(time.Millisecond))
	return nil
}

func (c *checkpointer) status() CheckpointStatus {
	metas, err := c.list()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.listed = metas
	s := CheckpointStatus{
		Round:   max(c.saved, c.machine.restored.Load()),
		Taken:   c.taken,
		Failure: c.failure,
		Every:   c.every,
		Failed:  c.metrics.CheckpointsNotTaken.Load(),
	}
	if err != nil {
		s.Failure = hostlimit.Explain(err).Error()
	}
	s.Count = len(metas)
	if s.Count > 0 {
		s.Index, s.Bytes = metas[0].Index, metas[0].Size
	}
	return s
}

// list returns the store's checkpoints. The store is locked while it syncs its folder, so while the disk hangs, list
// returns the previous result instead. The status can then still name the disk.
func (c *checkpointer) list() ([]*raft.SnapshotMeta, error) {
	if !c.disk.Hangs() {
		return c.store.List()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.listed, nil
}
