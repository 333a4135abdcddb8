package fsmcheck

import (
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

func TestASlowSearchNamesItsSlowestCall(t *testing.T) {
	const ms = time.Millisecond
	program := &fsmprogram.Program{Kinds: []string{"put", "compact"}}
	slowSearch := Stats{Entries: 50, Elapsed: 10 * time.Second}

	// Each search also has one Restore of 2 s.
	for name, c := range map[string]struct {
		stats Stats
		call  session.Timing
		times int
		want  string
	}{
		"a constructor": {slowSearch, session.Timing{Op: protocol.New, Calls: 1, Took: 70 * ms}, 100,
			"lockstepFSM: 70ms on average, 70% of the time"},
		"the last entry of a series": {slowSearch,
			session.Timing{Op: protocol.Apply, Calls: 30, Kinds: []int{1}, Took: 300 * ms}, 10, "Apply of compact: 300ms"},
		"many quick entries": {slowSearch, session.Timing{Op: protocol.Apply, Calls: 30, Took: 50 * ms}, 100,
			"Restore: 2s on average, 20%"},
		"usual starts":     {slowSearch, session.Timing{Op: protocol.Ready, Calls: 1, Took: 30 * ms}, 100, "Restore"},
		"a slow TestMain":  {slowSearch, session.Timing{Op: protocol.Ready, Calls: 1, Took: 900 * ms}, 9, binaryStart},
		"a quick search":   {stats: Stats{Entries: 500, Elapsed: 10 * time.Second}},
		"no call to blame": {stats: Stats{Entries: 50, Elapsed: time.Minute}},
		"a short search":   {stats: Stats{Entries: 1, Elapsed: 3 * time.Second}},
	} {
		var p pace
		p.add(program, session.Timing{Op: protocol.Restore, Calls: 1, Took: 2 * time.Second})
		for range c.times {
			p.add(program, c.call)
		}

		got := strings.Join(p.notes(c.stats, 1), "")
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
