package walk

import (
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

func TestTheEntryBeforeAWaitForALockIsNotProposed(t *testing.T) {
	entries := []entry{{Index: 1, Data: []byte("put")}, {Index: 2, Data: []byte("leak")}}
	for name, c := range map[string]struct {
		blocked *protocol.Blocked
		want    int
	}{
		"a lock":    {blocked: &protocol.Blocked{}, want: 1},
		"a channel": {blocked: &protocol.Blocked{OnChannel: true}, want: 2},
		"a loop":    {want: 2},
	} {
		x := NewExplorer(Config{Host: &session.Host{}, Frontier: smallFrontier(), Inputs: &fsmlog.Inputs{}})
		w := &walk{Explorer: x, applied: entries, kept: entries, pending: []goalHit{{goal: 0, at: 0}, {goal: 1, at: 1}},
			failure: &session.Failure{Kind: session.Hang, Blocked: c.blocked}}

		w.noteFailure([]entry{{Index: 3, Data: []byte("put")}})
		if len(w.kept) != c.want || len(w.pending) != c.want {
			t.Errorf("%s: the log keeps %d entries with %d goals, want %d", name, len(w.kept), len(w.pending), c.want)
		}
	}
}
