package sim

import (
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/internal/crashfs"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/link"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// MaxStateBytes bounds the stored state that a simulation starts from: each checkpoint in transit to a replica is held
// in memory.
const MaxStateBytes = 512 << 20

// advanceClock moves the virtual clock, which starts in the year 2000, to the time of a stored state. Otherwise the
// time of rounds would stand still, and no timer would fire.
func advanceClock(s *workload.State) {
	if s != nil {
		time.Sleep(time.Until(s.Time))
	}
}

// importState gives every replica the state that the run starts from, as node.Import does for a data directory.
func (c *cluster) importState() error {
	s := c.opts.Load.Start()
	if s == nil {
		return nil
	}
	if s.Bytes > MaxStateBytes {
		return fmt.Errorf("the state has %d MiB, and a simulation takes at most %d", s.Bytes>>20, MaxStateBytes>>20)
	}
	at := raft.SnapshotMeta{Index: s.Index, Term: 1, ConfigurationIndex: 1}
	for _, m := range c.members {
		id := ground.ServerID(m.number)
		at.Configuration.Servers = append(at.Configuration.Servers, raft.Server{ID: id, Address: raft.ServerAddress(id)})
	}
	for _, m := range c.members {
		if err := m.importState(s, at); err != nil {
			return fmt.Errorf("replica %d: %w", m.number, err)
		}
	}
	return nil
}

func (m *member) importState(s *workload.State, at raft.SnapshotMeta) (err error) {
	d := m.device
	if d.files, err = crashfs.New(d.nextDir(), m.faults.DiskFaults, nil); err != nil {
		return err
	}
	store, err := snapshot.OpenStore(snapshot.Config{Dir: d.files.Tree(), FS: d.files, Hashing: fsm.Hashing(),
		Merge: snapshot.MergeWhenAsked})
	if err != nil {
		return err
	}
	d.origin, d.originIndex = link.Identity(s.Root[:len(link.Identity{})]).Of(false).Origin(), s.Index
	_, err = store.Import(s.Checkpoint, at)
	return errors.Join(err, store.Close())
}

// Origin returns the provisional identity and log index of an imported state, or zeros.
func (d deviceMarker) Origin() (link.Identity, uint64) {
	d.m.mu.Lock()
	defer d.m.mu.Unlock()
	return d.m.device.origin, d.m.device.originIndex
}
