package mapping

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/hostlimit"
	"github.com/lockstep-raft/lockstep/node/internal/datadir"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// DefaultQuiet is the default of Config.Quiet.
const DefaultQuiet = 6 * time.Second

const (
	// A mapped state is at the mercy of the disk. So by default, a replica maps only where that saves much, and where a
	// majority is left without it.
	defaultBytes = 128 << 20
	leastVoters  = 3
	// spareDiskBytes is what an optional checkpoint must leave free, so that the log can still grow.
	spareDiskBytes = 32 << 20
	// replicasPerHost is the number of replicas that may share the memory of a host or a cgroup.
	replicasPerHost = 3
)

// Machine has the methods of *fsm.Machine that a Mapper uses.
type Machine interface {
	Footprint(above uint64) (fsm.Footprint, error)
	MapCheckpoint(ctx context.Context, c *snapshot.Checkpoint, above uint64) (time.Duration, error)
	Latest() fsm.Attestation
}

// Config connects a Mapper to its replica.
type Config struct {
	// Mode, Bytes and Quiet are MapState, MapBytes and MapQuiet of node.Config.
	Mode  string
	Bytes uint64
	Quiet time.Duration

	Machine Machine
	Store   raft.SnapshotStore
	// Dir is the directory of Store. It is empty in a simulation, which must not ask the host: the cgroup's files vary
	// in length, and that would move its garbage collections.
	Dir string
	// Checkpoint takes an optional checkpoint.
	Checkpoint func() error
	// Voters returns the number of the cluster's voters.
	Voters func() int
	Logger *slog.Logger
}

// Mapper maps the state of one replica.
type Mapper struct {
	cfg    Config
	policy policy
}

// New returns nil if the replica never maps its state. One without a directory maps only in the mode "on".
func New(cfg Config) *Mapper {
	if cfg.Mode == "off" || (cfg.Mode != "on" && cfg.Dir == "") {
		return nil
	}

	var memory uint64
	if cfg.Dir != "" {
		memory = hostlimit.AllowedMemory(replicasPerHost)
	}
	return &Mapper{cfg: cfg, policy: newPolicy(memory)}
}

// Interval returns the time between two calls of Poll.
func (m *Mapper) Interval() time.Duration { return cmp.Or(m.cfg.Quiet, DefaultQuiet) / pollsPerQuiet }

// Poll measures the state, and maps it if that is due. A failure only postpones the mapping.
func (m *Mapper) Poll(ctx context.Context) {
	s, err := m.measure()
	if err != nil { // the machine has stopped
		return
	}
	a := m.policy.next(s)
	if a == nothing {
		return
	}

	if a == mapNewCheckpoint {
		err = m.checkpoint(s)
	}
	if err == nil {
		err = m.switchState(ctx, a, s)
	}

	m.policy.done(a, err == nil)
	if err != nil && ctx.Err() == nil {
		m.cfg.Logger.Info("mapping of the state postponed", "why", err)
	}
}

// above returns the size above which a memory triggers a mapping. In a cluster that is too small, no memory reaches
// it, and only the release of replaced files can cause one.
func (m *Mapper) above() uint64 {
	switch {
	case m.cfg.Mode == "on":
		return m.cfg.Bytes
	case m.cfg.Voters() < leastVoters:
		return math.MaxUint64
	}
	return cmp.Or(m.cfg.Bytes, defaultBytes)
}

func (m *Mapper) measure() (state, error) {
	// For a small state this is all, and it visits no page.
	large, err := m.cfg.Machine.Footprint(m.above())
	if err != nil || (large.Large == 0 && large.Replaced == 0) {
		return state{}, err
	}

	all, err := m.cfg.Machine.Footprint(0)
	all.Changed = large.Changed // it counts from the previous call
	return state{Footprint: all, isWanted: large.Large > 0, isDiskTight: m.checkDisk(all) != nil}, err
}

// checkDisk returns an error unless the disk has room for an optional checkpoint, for its merge, and then for the merge
// of a regular one.
func (m *Mapper) checkDisk(f fsm.Footprint) error {
	if m.cfg.Dir == "" {
		return nil
	}
	need := f.Unsaved + 2*f.Large + spareDiskBytes
	if free, _, known := datadir.DiskSpace(m.cfg.Dir); known && free < float64(need) {
		return fmt.Errorf("its checkpoint and the next one may need %d MiB, and the disk has %.0f MiB free",
			need>>20, free/(1<<20))
	}
	return nil
}

func (m *Mapper) checkpoint(s state) error {
	if err := m.checkDisk(s.Footprint); err != nil {
		return err
	}
	if err := m.cfg.Checkpoint(); err != nil {
		return fmt.Errorf("its checkpoint has failed: %w", err)
	}
	return nil
}

// switchState maps the newest checkpoint, or unmaps the state. before is the poll that has led to the action.
func (m *Mapper) switchState(ctx context.Context, a action, before state) (err error) {
	start := time.Now()
	message := "state copied to memory, to release the files that checkpoints have replaced"
	var checkpoint *snapshot.Checkpoint
	if a != unmap {
		message = "state mapped from its checkpoint"
		if checkpoint, err = m.openNewest(); err != nil {
			return err
		}
		defer checkpoint.Close() // its files were only read, so the error does not matter
	}

	// The checkpoint and its merge may have taken long enough for a burst, whose pages would all be copied.
	if a == mapNewCheckpoint {
		now, err := m.cfg.Machine.Footprint(0)
		if err != nil || now.Unsaved > before.Private/unsavedShare+pollsPerQuiet*quietBytes {
			return cmp.Or(err, errors.New("the state has changed much since its checkpoint"))
		}
	}

	paused, err := m.cfg.Machine.MapCheckpoint(ctx, checkpoint, 0)
	if err == nil {
		m.cfg.Logger.Info(message, "round", uint64(m.cfg.Machine.Latest().Round),
			"took", time.Since(start).Round(time.Millisecond), "pause", paused.Round(time.Microsecond))
	}
	return err
}

// openNewest opens the newest checkpoint after its merge, which would replace the files at once.
func (m *Mapper) openNewest() (*snapshot.Checkpoint, error) {
	if store, ok := m.cfg.Store.(*snapshot.Store); ok {
		_, _ = store.Merge() // after an error, the files stay as they are
	}

	metas, err := m.cfg.Store.List()
	if err != nil || len(metas) == 0 {
		return nil, cmp.Or(err, snapshot.ErrNoCheckpoint)
	}
	_, reader, err := m.cfg.Store.Open(metas[0].ID)
	if err != nil {
		return nil, err
	}
	defer reader.Close() // it has nothing to close once FromReader has succeeded
	return snapshot.FromReader(reader)
}
