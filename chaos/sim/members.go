package sim

import (
	"fmt"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// members holds all replicas of a cluster, in the order of their numbers.
type members []*member

// newestMachine returns the state machine of the running replica that has applied the most, or nil.
func (ms members) newestMachine() (newest Machine) {
	for _, m := range ms {
		inc := m.current()
		if inc == nil || !inc.ready() {
			continue
		}
		machine := inc.stateMachine()
		if machine != nil && (newest == nil || machine.Latest().Round > newest.Latest().Round) {
			newest = machine
		}
	}
	return newest
}

// listCheckpoints returns the checkpoints on all replicas' disks, by log index.
func (ms members) listCheckpoints() (map[uint64][]*capturedState, error) {
	kept := map[uint64][]*capturedState{}
	for _, m := range ms {
		m.mu.Lock()
		files := m.device.files
		m.mu.Unlock()
		if files == nil {
			continue
		}
		paths, err := replay.ListCheckpoints(files.Tree())
		if err != nil {
			return nil, err
		}
		for _, path := range paths {
			cs := &capturedState{label: fmt.Sprintf("node %d's checkpoint", m.number), node: m.number, path: path,
				index: checkpointIndex(filepath.Base(path))}
			kept[cs.index] = append(kept[cs.index], cs)
		}
	}
	return kept, nil
}

// oldestCheckpoint returns the oldest valid checkpoint of any running replica and its store, or nil.
func (ms members) oldestCheckpoint() (in *snapshot.Store, oldest *raft.SnapshotMeta) {
	for _, m := range ms {
		inc := m.current()
		if inc == nil || !inc.ready() {
			continue
		}
		inc.mu.Lock()
		store := inc.rawStore
		inc.mu.Unlock()

		metas, err := store.List()
		if err != nil || len(metas) == 0 {
			continue
		}
		meta := metas[len(metas)-1]
		if oldest != nil && oldest.Index <= meta.Index {
			continue
		}
		if _, err := snapshot.Verify(filepath.Join(inc.files.Tree(), meta.ID), fsm.Hashing()); snapshot.IsDamage(err) {
			continue // a fault of the plan
		}
		in, oldest = store, meta
	}
	return in, oldest
}
