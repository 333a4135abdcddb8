package sim

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// A replica restores few of its checkpoints, so a checkpoint that lacks some state usually goes unnoticed. The run
// therefore keeps the files of sample checkpoints. After it has ended, each sample is verified and restored into a new
// state machine, which runs the rounds that followed.

// Bounds on the cost of the samples.
const (
	// samplesPerRun samples are spread over Time.Run. No more are taken once they have maxSampleBytes together.
	samplesPerRun  = 8
	maxSampleBytes = 32 << 20
	// sampleRounds is the number of rounds that run on a sample.
	sampleRounds = 24
)

// sample is a checkpoint that a replica has written.
type sample struct {
	dir          string
	replica      int
	index, round uint64
	bytes        int64
	// tracker is the tracker that it is restored with.
	tracker memstore.Tracker
}

// samples holds a run's samples.
type samples struct {
	dir   string
	every time.Duration // the least time between two samples

	mu    sync.Mutex
	taken []sample
	bytes int64
	next  time.Time // no sample is taken before this time
}

// take keeps the files of a checkpoint that the replica has just published, if a sample is due.
func (s *samples) take(inc *incarnation, index, round uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	full := len(s.taken) == samplesPerRun || s.bytes >= maxSampleBytes
	if full || time.Now().Before(s.next) || inc.ctx.Err() != nil {
		return nil
	}

	dir := filepath.Join(s.dir, fmt.Sprintf("sample-%d-%d-%d", len(s.taken), inc.m.number, index))
	size, err := inc.files.Export(index, dir)
	if size > 0 {
		s.taken = append(s.taken, sample{dir: dir, replica: inc.m.number, index: index, round: round, bytes: size})
		s.bytes += size
		s.next = time.Now().Add(s.every)
	}
	if err != nil && inc.ctx.Err() == nil { // a crash may take the files away
		return fmt.Errorf("keep a sample checkpoint: %w", err)
	}
	return nil
}

// unshare gives each sample that has a hard link to the file a copy instead, before a fault changes the file in place.
func (s *samples) unshare(file fs.FileInfo) error {
	for _, taken := range s.all() {
		path := filepath.Join(taken.dir, file.Name())
		if info, err := os.Stat(path); err != nil || !os.SameFile(info, file) {
			continue
		}
		data, err := os.ReadFile(path)
		if err == nil {
			err = errors.Join(os.Remove(path), os.WriteFile(path, data, 0o444))
		}
		if err != nil {
			return fmt.Errorf("copy a sample checkpoint: %w", err)
		}
	}
	return nil
}

func (s *samples) all() []sample {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.taken
}

// scarceEvery is the period of the samples that are restored as by a process with few descriptors.
const scarceEvery = 4

// replaySamples restores each sample and runs the rounds that followed it.
func (c *replayer) replaySamples(ctx context.Context, visit func(check.Replayed) error) error {
	if c.opts.Turn.skipReplay {
		return errReplaySkipped
	}
	for i, s := range c.samples.all() {
		s.tracker = c.sampleTracker(i, s)
		replay := c.replaySample
		if i%scarceEvery == 1 {
			replay = c.replayWithFewFiles
		}
		if err := replay(ctx, s, visit); err != nil {
			return err
		}
	}
	return nil
}

// maxVariedBytes bounds the samples that are restored with any tracker. Some trackers copy a whole memory for each
// message. It includes the workload "large", since only long runs of pages are mapped from their files.
const maxVariedBytes = 16 << 20

// sampleTracker returns the tracker for sample i. Few replicas have a slow tracker, and fewer restore a checkpoint with
// it, so the samples of built-in workloads take turns in all trackers.
func (c *replayer) sampleTracker(i int, s sample) memstore.Tracker {
	if c.opts.Load != nil || s.bytes > maxVariedBytes {
		return memstore.TrackerCow
	}
	// The reference tracker has a replay of its own.
	trackers := slices.DeleteFunc(memstore.Trackers(), func(t memstore.Tracker) bool { return t == c.referenceTracker() })
	return trackers[(c.plan.Seed*3+uint64(i))%uint64(len(trackers))]
}

// replayWithFewFiles is like replaySample, with a low limit on open files if the process can have one.
func (c *replayer) replayWithFewFiles(ctx context.Context, s sample, visit func(check.Replayed) error) error {
	if restore, err := limitDescriptors(); err == nil {
		defer restore()
	} else if err := visit(check.Replayed{Skipped: "a restore with few open files: " + err.Error()}); err != nil {
		return err
	}
	return c.replaySample(ctx, s, visit)
}

var errSampleDone = errors.New("enough rounds have run on this sample")

// replaySample reports a sample that cannot be restored, or on which a round cannot run, as a failed round.
func (c *replayer) replaySample(ctx context.Context, s sample, visit func(check.Replayed) error) error {
	from := fmt.Sprintf("node %d's checkpoint of round %d", s.replica, s.round)
	var rounds int
	var found error
	err := c.replayDir(ctx, s, func(r check.Replayed) error {
		r.From = from
		if s.tracker != memstore.TrackerCow {
			r.From += ", tracker=" + string(s.tracker) + ","
		}
		if rounds, found = rounds+1, visit(r); found != nil || rounds == sampleRounds {
			return errSampleDone
		}
		return nil
	})
	switch {
	case err == nil || errors.Is(err, errSampleDone):
		return found
	case ctx.Err() != nil || isHostFailure(err):
		return err
	}
	if s.tracker != memstore.TrackerCow {
		err = fmt.Errorf("%w (tracker=%s)", err, s.tracker)
	}
	return visit(check.Replayed{From: from, Round: s.round + uint64(rounds), Index: s.index, Err: err})
}

// replayDir verifies every byte of a checkpoint, and replays the log from it.
func (c *replayer) replayDir(ctx context.Context, s sample, visit func(check.Replayed) error) error {
	if _, err := snapshot.Verify(s.dir, fsm.Hashing()); err != nil {
		return err
	}
	checkpoint, err := snapshot.OpenDirLazily(s.dir)
	if err != nil {
		return err
	}
	c.heartbeat.beat()
	return errors.Join(c.replay(ctx, checkpoint, s.tracker, visit), checkpoint.Close())
}

// isHostFailure reports whether the operating system has failed, and not a checkpoint.
func isHostFailure(err error) bool {
	_, failed := errors.AsType[syscall.Errno](err)
	return failed && !errors.Is(err, fs.ErrNotExist)
}

// delayedCapture is a captured state that is written only after plan.Cluster.CheckpointDelay. Writing takes no virtual
// time, so otherwise no round would run while a state is captured, unless the disk is slow.
type delayedCapture struct {
	raft.FSMSnapshot
	inc *incarnation
}

// Snapshot implements raft.FSM.
func (w *watchedMachine) Snapshot() (raft.FSMSnapshot, error) {
	captured, err := w.Machine.Snapshot()
	if err != nil || w.inc.m.c.plan.Cluster.CheckpointDelay == 0 {
		return captured, err
	}
	return delayedCapture{captured, w.inc}, nil
}

// Persist implements raft.FSMSnapshot.
func (d delayedCapture) Persist(sink raft.SnapshotSink) error {
	if !ground.Sleep(d.inc.m.c.plan.Cluster.CheckpointDelay, d.inc.dead) {
		return errors.Join(ground.ErrDead, sink.Cancel())
	}
	return d.FSMSnapshot.Persist(sink)
}
