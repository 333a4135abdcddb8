package stepcheck

import (
	"bytes"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// syncedData is everything that one replica has ever synced, as far as its disk has told it. Nothing is removed when a
// fault destroys data: a replica that has synced before it acknowledged has kept the rule.
type syncedData struct {
	mu      sync.Mutex
	entries map[raftguard.Position]bool
	votes   map[ballot]bool
	// term is the highest term, and checkpoint the log index of the newest checkpoint.
	term, checkpoint uint64
}

// ballot is a vote for a candidate in a term.
type ballot struct {
	term      uint64
	candidate int
}

func newSyncedData() *syncedData {
	return &syncedData{entries: map[raftguard.Position]bool{}, votes: map[ballot]bool{}}
}

func (s *syncedData) addEntries(entries []*raft.Log) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range entries {
		s.entries[raftguard.Position{Index: e.Index, Term: e.Term}] = true
	}
}

func (s *syncedData) addCheckpoint(index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.checkpoint = max(s.checkpoint, index)
}

// hasEntry reports whether the entry was synced in the log, or a synced checkpoint covers it.
func (s *syncedData) hasEntry(index, term uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return index <= s.checkpoint || s.entries[raftguard.Position{Index: index, Term: term}]
}

// hasLogEntry reports whether the entry was synced in the log.
func (s *syncedData) hasLogEntry(index, term uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.entries[raftguard.Position{Index: index, Term: term}]
}

func (s *syncedData) hasTerm(term uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return term <= s.term
}

func (s *syncedData) hasVote(b ballot) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.votes[b]
}

// syncedDisk is a replica's disk, below all production code. It adds each write to a syncedData once its sync has
// succeeded. The data that the disk holds when it is opened counts as synced, as it does for ground.Disk.
type syncedDisk struct {
	*ground.Disk
	synced *syncedData
	// compacting is called before the log up to an index is deleted, if later entries stay.
	compacting func(high uint64)
	// values is a copy of the synced values of the stable store, which can be read without delays and faults.
	values *raft.InmemStore
}

// Disk is a replica's log store and stable store.
type Disk interface {
	raft.LogStore
	raft.StableStore
}

// WatchDisk returns a wrapper of the replica's disk, through which the replica must write until it opens its stores
// again. The wrapper notes the synced data, and reports Compacting.
func (s *Suite) WatchDisk(r Replica, disk *ground.Disk) Disk {
	synced := s.synced[r.Number()-1]
	disk.Look(func(m *ground.Image) { synced.addEntries(m.Log) })
	synced.addCheckpoint(r.SyncedCheckpoint())
	return &syncedDisk{Disk: disk, synced: synced, values: raft.NewInmemStore(),
		compacting: func(high uint64) { s.Observe(r, Compacting{Index: high}) }}
}

// DeleteRange implements raft.LogStore.
func (d *syncedDisk) DeleteRange(low, high uint64) error {
	if last, _ := d.LastIndex(); 0 < high && high < last { // the error is always nil
		d.compacting(high)
	}
	return d.Disk.DeleteRange(low, high)
}

// StoreLog implements raft.LogStore.
func (d *syncedDisk) StoreLog(e *raft.Log) error { return d.StoreLogs([]*raft.Log{e}) }

// StoreLogs implements raft.LogStore.
func (d *syncedDisk) StoreLogs(entries []*raft.Log) error {
	err := d.Disk.StoreLogs(entries)
	if err == nil {
		d.synced.addEntries(entries)
	}
	return err
}

// Set implements raft.StableStore.
func (d *syncedDisk) Set(key, value []byte) error {
	err := d.Disk.Set(key, value)
	if err == nil {
		d.addValue(key, value)
	}
	return err
}

// Get implements raft.StableStore. The first read of a key shows the value that the disk held when it was opened.
func (d *syncedDisk) Get(key []byte) ([]byte, error) {
	value, err := d.Disk.Get(key)
	if _, unknown := d.values.Get(key); err == nil && unknown != nil {
		d.addValue(key, value)
	}
	return value, err
}

func (d *syncedDisk) addValue(key, value []byte) {
	d.synced.mu.Lock()
	defer d.synced.mu.Unlock()
	_ = d.values.Set(key, bytes.Clone(value)) // always nil
	// A missing or corrupt value reads as zero, which is no term and no vote.
	stable := raftguard.StrictStable(d.values)
	term, _ := stable.GetUint64([]byte("CurrentTerm"))
	voteTerm, _ := stable.GetUint64([]byte("LastVoteTerm"))
	d.synced.term = max(d.synced.term, term)
	if candidate, _ := stable.Get([]byte("LastVoteCand")); len(candidate) > 0 {
		d.synced.votes[ballot{voteTerm, ground.ReplicaOf(candidate)}] = true
	}
}
