package raftguard

import (
	"bytes"
	"errors"
	"maps"
	"testing"

	"github.com/hashicorp/raft"
)

func TestMendLog(t *testing.T) {
	for name, tc := range map[string]struct {
		first, last, hole uint64 // entries first to last of term 2, without those from hole to 9
		checkpoint        raft.SnapshotMeta
		wantFirst, wantTo uint64
		wantErr           bool
	}{
		"empty log":                 {checkpoint: raft.SnapshotMeta{Index: 10, Term: 2}},
		"ordinary":                  {first: 5, last: 20, checkpoint: raft.SnapshotMeta{Index: 10, Term: 2}, wantFirst: 5, wantTo: 20},
		"compacted to the last":     {first: 11, last: 20, checkpoint: raft.SnapshotMeta{Index: 10, Term: 2}, wantFirst: 11, wantTo: 20},
		"all below":                 {first: 1, last: 8, checkpoint: raft.SnapshotMeta{Index: 10, Term: 2}},
		"conflict":                  {first: 5, last: 20, checkpoint: raft.SnapshotMeta{Index: 10, Term: 3}},
		"old entries under a hole":  {first: 1, last: 20, hole: 5, checkpoint: raft.SnapshotMeta{Index: 9, Term: 2}, wantFirst: 10, wantTo: 20},
		"entries between are lost":  {first: 13, last: 20, checkpoint: raft.SnapshotMeta{Index: 10, Term: 2}, wantFirst: 13, wantTo: 20, wantErr: true},
		"checkpoint at the last":    {first: 5, last: 10, checkpoint: raft.SnapshotMeta{Index: 10, Term: 2}, wantFirst: 5, wantTo: 10},
		"conflict at the last":      {first: 5, last: 10, checkpoint: raft.SnapshotMeta{Index: 10, Term: 4}},
		"everything compacted away": {first: 10, last: 10, checkpoint: raft.SnapshotMeta{Index: 10, Term: 2}, wantFirst: 10, wantTo: 10},
	} {
		store := shelf{}
		for i := tc.first; i > 0 && i <= tc.last; i++ {
			if tc.hole != 0 && i >= tc.hole && i <= 9 {
				continue
			}
			if err := store.StoreLog(&raft.Log{Index: i, Term: 2}); err != nil {
				t.Fatal(err)
			}
		}
		_, err := reconcileLog(store, tc.checkpoint)
		if (err != nil) != tc.wantErr {
			t.Errorf("%s: %v", name, err)
		}
		first, _ := store.FirstIndex()
		last, _ := store.LastIndex()
		if first != tc.wantFirst || last != tc.wantTo {
			t.Errorf("%s: the log is %d to %d, want %d to %d", name, first, last, tc.wantFirst, tc.wantTo)
		}
	}
}

func TestGuardedLogKeepsWhatCheckpointsNeed(t *testing.T) {
	for name, tc := range map[string]struct {
		keep, newest, low, high uint64
		wantFirst, wantLast     uint64
	}{
		"one checkpoint":               {keep: 0, newest: 8, low: 1, high: 8, wantFirst: 1, wantLast: 20},
		"two checkpoints":              {keep: 5, newest: 8, low: 1, high: 8, wantFirst: 5, wantLast: 20},
		"less than allowed":            {keep: 15, newest: 18, low: 1, high: 3, wantFirst: 4, wantLast: 20},
		"installed from a leader":      {keep: 18, newest: 18, low: 1, high: 18, wantFirst: 18, wantLast: 20},
		"truncation of a suffix":       {keep: 5, newest: 8, low: 12, high: 20, wantFirst: 1, wantLast: 11},
		"truncation, no checkpoint":    {keep: 0, newest: 0, low: 2, high: 20, wantFirst: 1, wantLast: 1},
		"truncation just above newest": {keep: 5, newest: 8, low: 9, high: 20, wantFirst: 1, wantLast: 8},
	} {
		store := shelf{}
		for i := uint64(1); i <= 20; i++ {
			if err := store.StoreLog(&raft.Log{Index: i, Term: 2}); err != nil {
				t.Fatal(err)
			}
		}
		fence := NewFence()
		g := &guardedLog{under: store, fence: fence, keepFrom: func() (uint64, uint64, error) { return tc.keep, tc.newest, nil }}
		if err := errors.Join(g.DeleteRange(tc.low, tc.high), fence.Err()); err != nil {
			t.Fatal(err)
		}
		first, _ := g.FirstIndex()
		last, _ := g.LastIndex()
		if first != tc.wantFirst || last != tc.wantLast {
			t.Errorf("%s: the log is %d to %d, want %d to %d", name, first, last, tc.wantFirst, tc.wantLast)
		}
	}
}

// shelf is a log that stores copies of entries by index and allows gaps, like a store on disk.
type shelf map[uint64]raft.Log

func copied(e raft.Log) raft.Log {
	e.Data, e.Extensions = bytes.Clone(e.Data), bytes.Clone(e.Extensions)
	return e
}

func (s shelf) FirstIndex() (first uint64, err error) {
	for index := range s {
		if first == 0 || index < first {
			first = index
		}
	}
	return first, nil
}

func (s shelf) LastIndex() (last uint64, err error) {
	for index := range s {
		last = max(last, index)
	}
	return last, nil
}

func (s shelf) GetLog(index uint64, entry *raft.Log) error {
	e, found := s[index]
	if !found {
		return raft.ErrLogNotFound
	}
	*entry = copied(e)
	return nil
}

func (s shelf) StoreLog(entry *raft.Log) error { return s.StoreLogs([]*raft.Log{entry}) }

func (s shelf) StoreLogs(entries []*raft.Log) error {
	for _, e := range entries {
		s[e.Index] = copied(*e)
	}
	return nil
}

func (s shelf) DeleteRange(low, high uint64) error {
	maps.DeleteFunc(s, func(index uint64, _ raft.Log) bool { return low <= index && index <= high })
	return nil
}
