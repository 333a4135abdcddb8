package guest

import (
	"errors"

	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
)

// RaftLog numbers the entries of a program that is a raft.FSM. It is Raft's state, and so no part of the program's.
var RaftLog raftLog

type raftLog struct {
	// Last is the index of the last entry, or 0. A skipped entry counts.
	Last uint64
	// first is the index of the first entry.
	first uint64
	// Drift, unless it is nil, returns what a twin's round is behind the original's.
	Drift func() int64
}

const (
	// raftTerm is that of the first leader in a new cluster of hashicorp/raft.
	raftTerm = 2
	// maxSkippedIndex leaves room for later entries, also in a machine that converts indexes to int64.
	maxSkippedIndex = 1 << 62
)

// Begin sets the index of the first entry, and lets upgrades continue the log.
func (l *raftLog) Begin(first uint64) {
	l.first = first
	Watch(state.Variable{Name: state.LogIndex, Pointer: &l.Last, Library: true})
}

// Next appends an entry. Its time is the round's, since a sleep or a twin's hook changes only the program's own clock.
func (l *raftLog) Next() (index, term uint64, time int64) {
	if l.Last == 0 {
		l.Last = l.first
	} else {
		l.Last++
	}

	time = roundTime()
	if l.Drift != nil {
		time += l.Drift()
	}
	return l.Last, raftTerm, time
}

// SkipToIndex sets the index of the next entry, unless the log has reached it.
func (l *raftLog) SkipToIndex(index uint64) error {
	switch {
	case index > maxSkippedIndex:
		return errors.New("the index is too large: want at most 2^62")
	case l.Last == 0 && index == 1:
		l.first = index
	case index > l.Last:
		l.Last = index - 1
	}
	return nil
}
