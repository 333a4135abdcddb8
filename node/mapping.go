package node

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/hostlimit"
	"github.com/lockstep-raft/lockstep/node/internal/datadir"
	"github.com/lockstep-raft/lockstep/node/internal/mapping"
	"github.com/lockstep-raft/lockstep/node/internal/membership"
	"github.com/lockstep-raft/lockstep/snapshot"
)

const (
	// A mapped state is at the mercy of the disk. So by default, a replica maps only where that saves much, and where a
	// majority is left without it.
	defaultMapBytes = 128 << 20
	mapVoters       = 3
	// spareDiskBytes is what a checkpoint for a mapping must leave free, so that the log can still grow.
	spareDiskBytes = 32 << 20
)

// mapper maps a quiet state from its checkpoint (fsm.Machine.MapCheckpoint). It runs on the checkpointer's goroutine,
// so no checkpoint is written meanwhile.
type mapper struct {
	cfg     *Config
	machine *fsm.Machine
	peers   *membership.PeerTable
	policy  mapping.Policy
}

// newMapper returns nil if the replica never maps its state. One without a data directory, as in a simulation, maps
// only with "on".
func newMapper(r *replica) *mapper {
	isOff := r.cfg.MapState == "off" || r.cfg.MapState != "on" && r.cfg.DataDir == ""
	if isOff || r.parts.Outcalls == nil {
		return nil
	}

	// A simulation must not ask the host. The cgroup's files vary in length, which would move its garbage collections.
	var hostMemory int64
	if r.cfg.DataDir != "" {
		hostMemory = hostlimit.Memory()
	}
	return &mapper{cfg: &r.cfg, machine: r.parts.Outcalls, peers: r.peers,
		policy: mapping.NewPolicy(cmp.Or(r.cfg.MapQuiet, mapping.DefaultQuiet), hostMemory)}
}

// threshold returns the size above which a mapping takes a memory.
func (m *mapper) threshold() uint64 {
	if m.cfg.MapState == "on" {
		return m.cfg.MapBytes
	}
	return cmp.Or(m.cfg.MapBytes, defaultMapBytes)
}

// above returns the size above which a memory calls for a mapping. In a cluster that is too small, no memory reaches
// it, and only the release of replaced files can cause one.
func (m *mapper) above() uint64 {
	if m.cfg.MapState != "on" && len(m.peers.Roster().Voters()) < mapVoters {
		return math.MaxUint64
	}
	return m.threshold()
}

// mapIfDue is called at the policy's interval. It returns the round of the checkpoint that it has taken, or 0.
func (c *checkpointer) mapIfDue() (round uint64) {
	m := c.mapper
	footprint, err := m.machine.Footprint(m.above())
	if err != nil { // the machine has stopped
		return 0
	}

	action := m.policy.Next(footprint)
	if action == mapping.MapNewCheckpoint {
		round, err = c.takeForMapping(footprint)
	}
	if err == nil && action != mapping.Nothing {
		err = c.mapState(action)
	}

	if err != nil && !c.quitting() {
		m.policy.Failed()
		c.logger.Info("mapping of the state postponed", "why", err)
	}
	return round
}

// takeForMapping takes a checkpoint that is not due, if the disk has room for it and for its merge.
func (c *checkpointer) takeForMapping(f fsm.Footprint) (round uint64, _ error) {
	if dir := c.mapper.cfg.DataDir; dir != "" {
		need := f.Unsaved + f.Large + spareDiskBytes
		free, _, known := datadir.DiskSpace(filepath.Join(dir, datadir.CheckpointsDir))
		if known && free < float64(need) {
			return 0, fmt.Errorf("its checkpoint may need %d MiB, and the disk has %.0f MiB free",
				need>>20, free/(1<<20))
		}
	}

	round, ok := c.take()
	if !ok {
		return 0, errors.New("its checkpoint has failed")
	}
	return round, nil
}

func (c *checkpointer) mapState(action mapping.Action) (err error) {
	start := time.Now()
	message := "state copied to memory, to release the files that checkpoints have replaced"
	var checkpoint *snapshot.Checkpoint
	if action != mapping.Unmap {
		message = "state mapped from its checkpoint"
		if checkpoint, err = c.openNewest(); err != nil {
			return err
		}
		defer checkpoint.Close() // its files were only read, so the error does not matter
	}

	paused, err := c.mapper.machine.MapCheckpoint(c.ctx, checkpoint, c.mapper.threshold())
	if err == nil {
		c.logger.Info(message, "round", uint64(c.machine.Latest().Round),
			"took", time.Since(start).Round(time.Millisecond), "pause", paused.Round(time.Microsecond))
	}
	return err
}

// openNewest opens the newest checkpoint after its merge, which would replace the files at once.
func (c *checkpointer) openNewest() (*snapshot.Checkpoint, error) {
	if store, ok := c.store.(*snapshot.Store); ok {
		_, _ = store.Merge() // after an error, the files stay as they are
	}

	metas, err := c.store.List()
	if err != nil || len(metas) == 0 {
		return nil, cmp.Or(err, snapshot.ErrNoCheckpoint)
	}
	_, reader, err := c.store.Open(metas[0].ID)
	if err != nil {
		return nil, err
	}
	defer reader.Close() // it has nothing to close once FromReader has succeeded
	return snapshot.FromReader(reader)
}
