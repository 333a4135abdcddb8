package timeline

import (
	"errors"
	"fmt"
	"iter"
	"sort"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/raftguard"
	"github.com/lockstep-raft/lockstep/recovery/archive"
	"github.com/lockstep-raft/lockstep/recovery/replicadir"
)

// EntryError reports a log entry that cannot be replayed.
type EntryError struct {
	Index uint64
	Err   error
}

func (e *EntryError) Error() string { return fmt.Sprintf("log entry %d: %v", e.Index, e.Err) }

// Unwrap returns the cause.
func (e *EntryError) Unwrap() error { return e.Err }

// NewEntryError returns the error for a failed read of a log entry.
func NewEntryError(index uint64, err error) *EntryError {
	if corruption, ok := errors.AsType[*raftguard.EntryError](err); ok { // which names the entry too
		err = fmt.Errorf("corrupt: %w", corruption.Err)
	}
	return &EntryError{Index: index, Err: err}
}

// replicaLog numbers the rounds that follow a state in a Raft log.
type replicaLog struct {
	log    replicadir.Log
	first  uint64 // the state's round
	rounds []loggedRound
	// reached is the last index that could be read. unread is the error for the next one, or nil at the log's end.
	reached uint64
	unread  *EntryError
}

type loggedRound struct {
	index uint64
	stamp int64
}

func scanLog(log replicadir.Log, from *Start) *replicaLog {
	l := &replicaLog{log: log, first: from.Round, reached: from.Index}
	last, err := log.LastIndex()
	for err == nil && l.reached < last {
		err = l.scanNext()
	}
	if err != nil {
		l.unread = &EntryError{Index: l.reached + 1, Err: err}
	}
	return l
}

func (l *replicaLog) scanNext() error {
	round, err := replicadir.ReadRound(l.log, l.reached+1)
	if err != nil {
		return err
	}
	if round != nil {
		l.rounds = append(l.rounds, loggedRound{index: l.reached + 1, stamp: round.Time})
	}
	l.reached++
	return nil
}

// leadsTo reports whether the log reaches a state, and with that state's round. A checkpoint that was copied from
// another replica may stand for other entries.
func (l *replicaLog) leadsTo(s *Start) bool {
	n := sort.Search(len(l.rounds), func(i int) bool { return l.rounds[i].index > s.Index })
	return s.Index <= l.reached && l.first+uint64(n) == s.Round
}

func (l *replicaLog) records(from uint64) iter.Seq2[archive.Record, error] {
	return func(yield func(archive.Record, error) bool) {
		for round := max(from, l.first+1); round <= l.first+uint64(len(l.rounds)); round++ {
			at := l.rounds[round-l.first-1]
			var entry raft.Log
			err := l.log.GetLog(at.index, &entry)
			if !yield(archive.Record{Round: round, Index: at.index, Stamp: at.stamp, Data: entry.Data}, err) {
				return
			}
		}
	}
}
