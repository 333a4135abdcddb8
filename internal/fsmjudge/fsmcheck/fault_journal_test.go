package fsmcheck

import (
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/session"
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

	for _, c := range []struct {
		name  string
		calls []session.Interruption
		want  []string
	}{
		{name: "an append", calls: []session.Interruption{call(40, 40)}, want: []string{"data"}},
		{name: "a header first", calls: []session.Interruption{call(80, 0, 80)}, want: []string{"data"}},
		{name: "preallocated", calls: []session.Interruption{call(8192, 0), call(8192, 40)}, want: []string{"data"}},
		{name: "rewritten in two parts", calls: []session.Interruption{call(80, 0, 40), call(80, 0, 40)}},
		{name: "crosses a page's end", calls: []session.Interruption{call(4040, 4040), crossing}},
	} {
		if got := uncutJournals(c.calls); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
