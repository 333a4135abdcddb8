package fsmcheck

import (
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

func TestWhichFilesAreUncutJournals(t *testing.T) {
	// call writes 40 bytes at each offset of a file with a size.
	call := func(size int64, offsets ...int64) (seen session.Interruption) {
		for _, offset := range offsets {
			extent := sandbox.Extent{Offset: offset, Length: 40, FileSize: size}
			seen.SmallWrites = append(seen.SmallWrites, session.SmallWrite{File: "data", Extent: extent})
		}
		return seen
	}
	crossing := session.Interruption{LongWrites: []session.LongWrite{{File: "data", OnKill: 1}}}

	type calls = []session.Interruption
	for _, c := range []struct {
		name      string
		calls     calls
		isJournal bool
	}{
		{name: "an append", calls: calls{call(40, 40)}, isJournal: true},
		{name: "a header first", calls: calls{call(80, 0, 80)}, isJournal: true},
		{name: "preallocated", calls: calls{call(999, 0), call(999, 40), call(999, 80), call(999, 120)}, isJournal: true},
		{name: "end markers", calls: calls{call(999, 0), call(999, 32), call(999, 64), call(999, 96)}, isJournal: true},
		{name: "a footer", isJournal: true,
			calls: calls{call(999, 0, 959), call(999, 40, 959), call(999, 80, 959), call(999, 120, 959)}},
		{name: "rewritten in parts", calls: slices.Repeat(calls{call(160, 0, 40, 80, 120)}, 4)},
		{name: "two slots in turn", calls: slices.Repeat(calls{call(80, 0), call(80, 40)}, 4)},
		{name: "crosses a page's end", calls: calls{call(4040, 4040), crossing}},
	} {
		if got := uncutJournals(c.calls); slices.Contains(got, "data") != c.isJournal {
			t.Errorf("%s: got %q, want a journal: %v", c.name, got, c.isJournal)
		}
	}
}
