package replicahooks

import (
	"encoding/binary"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// journal reports a replica's starts and the writes to its log.
type journal struct {
	// rounds receives the applied rounds. It may be nil.
	rounds *story.RoundWriter

	config *ReplicaConfig
	faults *storeFaults
	emit   func(history.Event)
	leads  atomic.Bool // the replica is the leader

	mu sync.Mutex
	// start is the Started event of the replica that opened the log last, or nil once it is reported.
	start *history.Event
	first uint64
	last  uint64
	vote  uint64 // the last vote term that raft stored
	// altered is the digest of the entry that the method lie has altered, and original its digest before that.
	altered, original history.Digest
}

func newJournal(c *ReplicaConfig, f *storeFaults, emit func(history.Event)) *journal {
	return &journal{config: c, faults: f, emit: emit}
}

// wrapLogs implements node.Wrap.Logs. It is called whenever the log is opened.
func (j *journal) wrapLogs(under raft.LogStore) raft.LogStore {
	j.mu.Lock()
	defer j.mu.Unlock()
	o := j.config.Options
	j.start = &history.Event{Kind: history.Started, Text: OptionsText(o.Tracker, o.Opt, o.Checkpoint)}
	j.first, _ = under.FirstIndex() // the node meets the same error and stops for it
	j.last, _ = under.LastIndex()
	return &journalLog{j: j, under: under}
}

// digestOf returns the digest of an entry's type and data.
func digestOf(l *raft.Log) history.Digest {
	return history.DigestOfParts(byte(l.Type), l.Data, nil)
}

// digestLocked returns the digest of an entry as the leader sent it.
func (j *journal) digestLocked(l *raft.Log) history.Digest {
	if d := digestOf(l); d != j.altered {
		return d
	}
	return j.original
}

// size returns the number of log entries and the last index.
func (j *journal) size() (size, last uint64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.last >= j.first && j.first > 0 {
		size = j.last - j.first + 1
	}
	return size, j.last
}

// startIf calls running, and reports the replica's start if it returns true. The log cannot be reopened meanwhile, so
// the answer is not about an earlier replica.
func (j *journal) startIf(running func() bool) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !running() {
		return false
	}
	j.startLocked()
	return true
}

// startLocked emits the pending Started event, if any. Appends may have been reported before it.
func (j *journal) startLocked() {
	if j.start != nil {
		j.start.To = j.last
		j.emit(*j.start)
		j.start = nil
	}
}

// applying reports the start, which precedes the events of any round, and returns the digest of the round's entry.
func (j *journal) applying(l *raft.Log) history.Digest {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.startLocked()
	return j.digestLocked(l)
}

// restored records a checkpoint that the state machine has restored. The first of a starting replica goes into its
// Started event, which waits, because the start can still fail. Any other was installed by a leader.
func (j *journal) restored(m snapshot.Manifest, state fsm.Attestation) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if e := j.start; e != nil && e.Index == 0 {
		e.Index, e.Term, e.Round, e.Root = m.Index, m.Term, uint64(state.Round), state.Root
		return
	}
	j.startLocked()
	j.emit(history.Event{Kind: history.Installed, Index: m.Index, Term: m.Term, Round: uint64(state.Round),
		Root: state.Root})
}

// stored records entries that were written to disk.
func (j *journal) stored(logs []*raft.Log) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, l := range logs {
		if j.first == 0 || l.Index < j.first {
			j.first = l.Index
		}
		j.last = l.Index
		j.emit(history.Event{Kind: history.Appended, Index: l.Index, Term: l.Term, Digest: j.digestLocked(l)})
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
		j.last = low - 1
	} else {
		j.first = max(j.first, high+1)
		if high >= j.last { // the log is empty and resumes after a checkpoint
			j.first, j.last = 0, 0
		}
	}
	j.emit(history.Event{Kind: kind, Index: low, To: high})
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
			j.original = digestOf(l)
			l.Data = data
			j.altered = digestOf(l)
			j.mu.Unlock()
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
