//go:build linux

package guest

import (
	"slices"
	"testing"
)

func TestSkipToIndex(t *testing.T) {
	const first = 3
	for _, c := range []struct {
		name      string
		entries   int // before the skip
		index     uint64
		want      uint64 // the next index
		isRefused bool
	}{
		{name: "empty log, to 0", index: 0, want: first},
		{name: "empty log, to 1", index: 1, want: 1},
		{name: "empty log, below the first", index: 2, want: 2},
		{name: "empty log, ahead", index: 100, want: 100},
		{name: "to 1", entries: 2, index: 1, want: 5},
		{name: "to the last", entries: 2, index: 4, want: 5},
		{name: "to the next", entries: 2, index: 5, want: 5},
		{name: "ahead", entries: 2, index: 6, want: 6},
		{name: "to the limit", index: 1 << 62, want: 1 << 62},
		{name: "beyond the limit", index: 1<<62 + 1, want: first, isRefused: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			newReplica(t)
			RaftLog.Begin(first)
			nextIndexes(c.entries)

			if err := RaftLog.SkipToIndex(c.index); (err != nil) != c.isRefused {
				t.Errorf("the error is %v", err)
			}
			if got, want := nextIndexes(2), []uint64{c.want, c.want + 1}; !slices.Equal(got, want) {
				t.Errorf("the next indexes are %d, want %d", got, want)
			}
		})
	}
}

func nextIndexes(n int) (indexes []uint64) {
	for range n {
		index, _, _ := RaftLog.Next()
		indexes = append(indexes, index)
	}
	return indexes
}

func TestEntryHasTheTimeOfItsRound(t *testing.T) {
	r := newReplica(t)
	RaftLog.Begin(3)
	r.time = 1000
	if index, term, time := RaftLog.Next(); index != 3 || term != 2 || time != 1000 {
		t.Errorf("the first entry has index %d, term %d and time %d", index, term, time)
	}

	RaftLog.Drift = func() int64 { return 7 }
	if _, _, time := RaftLog.Next(); time != 1007 {
		t.Errorf("a twin's entry has time %d, want 1007", time)
	}
}

func TestUpgradeContinuesTheLog(t *testing.T) {
	r := newReplica(t)
	RaftLog.Begin(3)
	r.expect(r.send(`("a")`, ledgerProgram.Init), "")
	nextIndexes(2)

	r.save()
	RaftLog.Begin(3)
	r.expect(r.send("", ledgerProgram.PostUpgrade), "")
	if got := nextIndexes(1)[0]; got != 5 {
		t.Errorf("the next index is %d, want 5", got)
	}
}
