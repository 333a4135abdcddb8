package replicahooks

import (
	"encoding/binary"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// journal reports writes to a replica's log and maps entries to rounds: round k is the log's k-th command.
type journal struct {
	config *ReplicaConfig
	faults *storeFaults
	emit   func(history.Event)

	mu      sync.Mutex
	opens   int // number of times that the log was opened
	entries map[uint64]entry
	byRound map[uint64]uint64 // log index by round number
	first   uint64
	last    uint64
	vote    uint64 // the last vote term that raft stored
	// leads is set while the replica is the leader. truth maps the index of an entry that the method lie has altered to
	// the digest of the original entry.
	leads atomic.Bool
	truth map[uint64]history.Digest
	// applied is the newest round that the state machine has executed in this process.
	applied atomic.Uint64
}

// entry describes a log entry: its term, its digest and its round. An entry that is not a command has the round of the
// last command before it.
type entry struct {
	term, round uint64
	digest      history.Digest
	command     bool
}

func newJournal(c *ReplicaConfig, f *storeFaults, emit func(history.Event)) *journal {
	return &journal{config: c, faults: f, emit: emit}
}

// wrapLogs implements node.Wrap.Logs. It is called whenever the log is opened.
func (j *journal) wrapLogs(under raft.LogStore) raft.LogStore {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.opens++
	j.entries, j.byRound = map[uint64]entry{}, map[uint64]uint64{}
	j.first, _ = under.FirstIndex() // the node meets the same error and stops for it
	j.last, _ = under.LastIndex()
	j.learn(under)
	return &journalLog{j: j, under: under}
}

// learn assigns round numbers to the entries that are already in the log. It counts from the round of the newest
// checkpoint, or from the first entry if there is none.
func (j *journal) learn(under raft.LogStore) {
	index, round := j.checkpoint()
	if index+1 < j.first {
		return // the log's first round is unknown
	}
	j.entries[index] = entry{round: round}
	for i := index + 1; i <= j.last; i++ {
		var l raft.Log
		if under.GetLog(i, &l) != nil {
			return
		}
		j.number(&l)
	}
}

// checkpoint returns the index and round of the newest checkpoint on disk, or zeros.
func (j *journal) checkpoint() (index, round uint64) {
	paths, err := replay.ListCheckpoints(filepath.Join(j.config.Dir, layout.CheckpointsDir))
	if err != nil || len(paths) == 0 {
		return 0, 0
	}
	c, err := snapshot.OpenDir(paths[len(paths)-1])
	if err != nil {
		return 0, 0
	}
	defer c.Close()
	return c.Index, c.Round
}

// number derives a new entry's round from that of the entry before it, or from a checkpoint at that index, and records
// the entry. If neither is known, the entry is returned but not recorded.
func (j *journal) number(l *raft.Log) entry {
	before, known := j.entries[l.Index-1]
	if !known && l.Index > 1 {
		if index, round := j.checkpoint(); index == l.Index-1 {
			before, known = entry{round: round}, true
		}
	}
	e := entry{term: l.Term, round: before.round, digest: digestOf(l)}
	if d, ok := j.truth[l.Index]; ok {
		e.digest = d
	}
	if e.command = l.Type == raft.LogCommand; e.command {
		e.round++
	}
	if known || l.Index == 1 {
		j.entries[l.Index] = e
		if e.command {
			j.byRound[e.round] = l.Index
		}
	}
	return e
}

// digestOf returns the digest of an entry's type and data.
func digestOf(l *raft.Log) history.Digest {
	return history.DigestOfParts(byte(l.Type), l.Data, nil)
}

// at returns the log index and the entry of a round, or false if the journal does not have that round.
func (j *journal) at(round uint64) (uint64, entry, bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	index, ok := j.byRound[round]
	return index, j.entries[index], ok
}

// size returns the number of log entries, the last index, and how often the log was opened.
func (j *journal) size() (size, last uint64, opens int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.last >= j.first && j.first > 0 {
		size = j.last - j.first + 1
	}
	return size, j.last, j.opens
}

// started emits the Started event e, with the log's current last index filled in. Appends may already have been
// reported before this event.
func (j *journal) started(e history.Event) {
	j.mu.Lock()
	defer j.mu.Unlock()
	e.To = j.last
	j.emit(e)
}

// stored records entries that were written to disk.
func (j *journal) stored(logs []*raft.Log) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, l := range logs {
		e := j.number(l)
		if j.first == 0 || l.Index < j.first {
			j.first = l.Index
		}
		j.last = l.Index
		j.emit(history.Event{Kind: history.Appended, Index: l.Index, Term: l.Term, Digest: e.digest})
	}
}

// deleted records entries that were deleted.
func (j *journal) deleted(low, high uint64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if low = max(low, 1); low > high { // raft deletes from 0 on in an empty log
		return
	}
	kind := history.Compacted
	if high >= j.last && low > j.first {
		kind = history.Truncated
		for i := low; i <= high; i++ {
			if e := j.entries[i]; e.command {
				delete(j.byRound, e.round)
			}
			delete(j.entries, i)
		}
		j.last = low - 1
	} else {
		j.first = max(j.first, high+1)
		j.forget(high)
		if high >= j.last { // the log is empty and resumes after a checkpoint
			j.first, j.last = 0, 0
		}
	}
	j.emit(history.Event{Kind: kind, Index: low, To: high})
}

// keptBehind is the number of compacted entries that the journal remembers, since their rounds may not have been
// reported yet.
const keptBehind = 4096

// forget drops entries far behind the compaction point, to bound memory use.
func (j *journal) forget(compacted uint64) {
	if len(j.entries) < 2*keptBehind {
		return
	}
	for i, e := range j.entries {
		if i+keptBehind < compacted {
			delete(j.entries, i)
			if j.byRound[e.round] == i {
				delete(j.byRound, e.round)
			}
		}
	}
}

// lie injects a divergence, to test the checkers: it changes one put message's argument in entries, so that this
// replica stores and executes something other than what the leader sent. The journal still reports the digest of the
// leader's entry.
func (j *journal) lie(entries []*raft.Log) {
	for _, l := range entries {
		round, err := fsm.DecodeRound(l.Data)
		if l.Type != raft.LogCommand || err != nil {
			continue
		}
		// Change the last put: a later one could overwrite the change within the round.
		for i := len(round.Messages) - 1; i >= 0; i-- {
			m := &round.Messages[i]
			if m.Kind != fsm.KindUpdate || m.Method != "put" || len(m.Arg) == 0 {
				continue
			}
			m.Arg[len(m.Arg)-1] ^= 1 // DecodeRound's messages share nothing with the entry
			data, err := round.Encode()
			if err != nil {
				continue
			}
			j.mu.Lock()
			j.truth = map[uint64]history.Digest{l.Index: digestOf(l)}
			j.mu.Unlock()
			l.Data = data
			j.faults.done("lie")
			return
		}
	}
}

// journalLog wraps the log store to report writes and inject faults.
type journalLog struct {
	j     *journal
	under raft.LogStore
}

func (l *journalLog) FirstIndex() (uint64, error) { return l.under.FirstIndex() }
func (l *journalLog) LastIndex() (uint64, error)  { return l.under.LastIndex() }

func (l *journalLog) GetLog(index uint64, out *raft.Log) error {
	if err := l.j.faults.before(opRead); err != nil {
		return err
	}
	return l.under.GetLog(index, out)
}

func (l *journalLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

func (l *journalLog) StoreLogs(entries []*raft.Log) error {
	f := l.j.faults
	if err := f.before(opAppend); err != nil {
		return err
	}
	if err := f.room(sizeOf(entries)); err != nil {
		return err
	}
	if !l.j.leads.Load() && f.wants("lie") {
		l.j.lie(entries)
	}
	if err := l.under.StoreLogs(entries); err != nil {
		return f.full(err)
	}
	l.j.stored(entries)
	f.reached(crashAppend)
	return f.after(opAppend)
}

// sizeOf returns the total size of the entries' data.
func sizeOf(entries []*raft.Log) int {
	bytes := 0
	for _, e := range entries {
		bytes += len(e.Data)
	}
	return bytes
}

func (l *journalLog) DeleteRange(low, high uint64) error {
	f := l.j.faults
	if err := f.before(opTruncate); err != nil {
		return err
	}
	if err := l.under.DeleteRange(low, high); err != nil {
		return f.full(err)
	}
	l.j.deleted(low, high)
	f.reached(crashCompact)
	return f.after(opTruncate)
}

// wrapStable implements node.Wrap.Stable. It wraps the stable store to report votes and inject faults.
func (j *journal) wrapStable(under raft.StableStore) raft.StableStore {
	return &journalStable{j: j, StableStore: under}
}

// Keys under which hashicorp/raft stores a vote.
const (
	keyVoteTerm      = "LastVoteTerm"
	keyVoteCandidate = "LastVoteCand"
)

// journalStable wraps the stable store to report votes and inject faults.
type journalStable struct {
	raft.StableStore
	j *journal
}

func (s *journalStable) Set(key, value []byte) error {
	return s.write(string(key), value, func() error { return s.StableStore.Set(key, value) })
}

func (s *journalStable) SetUint64(key []byte, value uint64) error {
	data := binary.BigEndian.AppendUint64(nil, value)
	return s.write(string(key), data, func() error { return s.StableStore.SetUint64(key, value) })
}

func (s *journalStable) write(key string, value []byte, write func() error) error {
	f := s.j.faults
	if err := f.before(opVote); err != nil {
		return err
	}
	if err := write(); err != nil {
		return f.full(err)
	}
	switch key {
	case keyVoteTerm:
		s.j.vote = binary.BigEndian.Uint64(value)
	case keyVoteCandidate:
		if len(value) == 0 { // a new replica has not voted
			break
		}
		peer := 1 + slices.IndexFunc(s.j.config.Peers, func(p node.Peer) bool { return p.ID == string(value) })
		if peer > 0 && s.j.vote != 0 {
			s.j.emit(history.Event{Kind: history.Voted, Peer: uint8(peer), Term: s.j.vote})
		}
		f.reached(crashVote)
	}
	return f.after(opVote)
}
