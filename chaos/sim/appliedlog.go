package sim

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/sender"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// appliedLog holds the log entries that any replica has applied. It is safe for concurrent use.
type appliedLog struct {
	mu     sync.Mutex
	rounds map[uint64]*committedRound // by log index
	// pending identifies the messages that wait, or have waited, for inter-canister calls.
	pending map[fsm.Ref]messageID
	newest  fsm.RoundNumber
}

// messageID identifies a message by session and sequence number.
type messageID struct {
	session, sequence uint64
	message           *fsm.Message
}

// committedRound is an entry that a replica has applied.
type committedRound struct {
	entry raft.Log
	ids   []messageID
	// time is the round's timestamp, from the clock of the leader that proposed it.
	time time.Time
	// digest is the hash of the log entry.
	digest history.Digest
	// number and root are the round number and the resulting root, according to the first replica that applied the
	// entry.
	number fsm.RoundNumber
	root   pagetrie.Hash
}

func newAppliedLog() *appliedLog {
	return &appliedLog{rounds: map[uint64]*committedRound{}, pending: map[fsm.Ref]messageID{}}
}

// add notes that a replica has applied an entry with the given data, and returns the entry's round. The first replica
// that applies an index decodes it; later replicas share the result if their entry is the same.
func (l *appliedLog) add(entry *raft.Log, data []byte, result *fsm.RoundResult) *committedRound {
	r := l.at(entry.Index)
	shared := r != nil && r.entry.Term == entry.Term && bytes.Equal(r.entry.Data, data)
	if !shared {
		r = decodeRound(entry, data)
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rounds[entry.Index] == nil {
		l.rounds[entry.Index] = r
	}
	if r.number == 0 {
		r.number, r.root = result.Round, result.Root
	}
	l.newest = max(l.newest, result.Round)
	return r
}

func decodeRound(entry *raft.Log, data []byte) *committedRound {
	r := &committedRound{entry: raft.Log{Index: entry.Index, Term: entry.Term, Type: entry.Type, Data: data}}
	r.digest = entryDigest(&raft.Log{Type: entry.Type, Data: data, Extensions: entry.Extensions})
	if round, err := fsm.DecodeRound(data); err == nil {
		r.time = time.Unix(0, round.Time)
		for i := range round.Messages {
			m := &round.Messages[i]
			session, sequence := sender.MessageID(m)
			r.ids = append(r.ids, messageID{session, sequence, m})
		}
	}
	return r
}

func (l *appliedLog) setPending(ref fsm.Ref, id messageID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pending[ref] = id
}

func (l *appliedLog) pendingID(ref fsm.Ref) messageID {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.pending[ref]
}

// at returns the round at a log index, or nil.
func (l *appliedLog) at(index uint64) *committedRound {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.rounds[index]
}

// all returns the rounds in the order of the log.
func (l *appliedLog) all() []*committedRound {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.SortedFunc(maps.Values(l.rounds), func(a, b *committedRound) int {
		return cmp.Compare(a.entry.Index, b.entry.Index)
	})
}

func (l *appliedLog) count() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return uint64(len(l.rounds))
}

func (l *appliedLog) newestRound() fsm.RoundNumber {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.newest
}

func (l *appliedLog) newestIndex() (newest uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for index := range l.rounds {
		newest = max(newest, index)
	}
	return newest
}

// newestTime returns the latest timestamp of any round, or start if that is later.
func (l *appliedLog) newestTime(start time.Time) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	newest := start
	for _, r := range l.rounds {
		if r.time.After(newest) {
			newest = r.time
		}
	}
	return newest
}
