package session

import (
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

// Rows expire by the time at which a state is read. So runs that should have one state must read it at one time.
func TestAStateIsReadAtTheTimeOfItsNewestEntry(t *testing.T) {
	start := time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC)
	apply := func(hour time.Duration) protocol.Request {
		return protocol.Request{Op: protocol.Apply, Entries: []protocol.Entry{{AppendedAt: start.Add(hour * time.Hour)}}}
	}
	snapshot, restore := protocol.Request{Op: protocol.Snapshot}, protocol.Request{Op: protocol.Restore}
	readAfter := func(requests ...protocol.Request) time.Time {
		s := &Session{Clock: start}
		for _, r := range requests {
			s.setClock(&r)
		}
		capture := protocol.Request{Op: protocol.Capture}
		s.setClock(&capture)
		return capture.Now
	}

	first, second := readAfter(apply(1)), readAfter(apply(1), apply(2))
	for name, c := range map[string]struct{ got, want time.Time }{
		"a restore at once":             {readAfter(apply(1), snapshot, restore), first},
		"a restore after later entries": {readAfter(apply(1), snapshot, apply(2), restore), first},
		"those entries again":           {readAfter(apply(1), snapshot, apply(2), restore, apply(2)), second},
		"a snapshot alone":              {readAfter(apply(1), snapshot, apply(2)), second},
		"entries before the clock":      {readAfter(snapshot, restore, apply(-1)), readAfter(apply(-1))},
		"the data of another run":       {readAfter(apply(1), restore), first},
	} {
		if !c.got.Equal(c.want) {
			t.Errorf("%s: the state is read at %v, want %v", name, c.got, c.want)
		}
	}
}
