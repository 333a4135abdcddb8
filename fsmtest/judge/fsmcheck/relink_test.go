package fsmcheck_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// desk numbers tickets. Its invariant fails once a command has named the newest one.
type desk struct {
	replies string
	Tickets int
	Broken  bool
}

func (m *desk) Apply(l *raft.Log) any {
	var c struct{ Ticket, ID int }
	if json.Unmarshal(l.Data, &c) == nil {
		m.Broken = m.Broken || m.Tickets > 0 && c.Ticket+c.ID == m.Tickets
		return nil
	}

	m.Tickets++
	inJSON := fmt.Appendf(nil, `{"n":%d}`, m.Tickets)
	return map[string]any{"struct": struct{ N int }{m.Tickets}, "json": inJSON}[m.replies]
}

func (m *desk) InvariantWhole() error {
	if m.Broken {
		return errors.New("broken")
	}
	return nil
}

type deskSnapshot desk

func (m *desk) Snapshot() (raft.FSMSnapshot, error)         { return deskSnapshot(*m), nil }
func (m *desk) Restore(r io.ReadCloser) error               { return json.NewDecoder(r).Decode(m) }
func (s deskSnapshot) Persist(sink raft.SnapshotSink) error { return json.NewEncoder(sink).Encode(s) }
func (deskSnapshot) Release()                               {}

func TestShrinkingRelinksIDs(t *testing.T) {
	for _, c := range []struct {
		name, trait, last string
		isGenerated       bool
		want              int
	}{
		{name: "in a struct", trait: "desk-struct", last: `{"Ticket":6}`, isGenerated: true, want: 2},
		{name: "in JSON", trait: "desk-json", last: `{"Ticket":6}`, isGenerated: true, want: 2},
		{name: "in no reply", trait: "desk-silent", last: `{"ID":6}`, isGenerated: true, want: 2},
		{name: "unless all entries are recorded", trait: "desk-struct", last: `{"ID":6}`, want: 7},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.name != "in a struct" {
				longtest.Require(t, "starts many processes")
			}
			p, o := toyRun(t, c.trait)
			p.Rewrite = command.NewEntries(nil).Rewrite
			log := logOf(append(slices.Repeat([]string{"open"}, 6), c.last)...)
			log.Entries[6].IsGenerated = c.isGenerated

			for _, name := range []string{"given", "saved"} {
				result, err := fsmcheck.Replay(t.Context(), p, []fsmlog.Log{log}, o)
				word, text := textOf(check(t, result, err))
				if word != "1 of invariant" || len(result.Violations[0].Log.Entries) != c.want {
					t.Fatalf("the %s log gives %s, want a violation with %d entries:\n%s", name, word, c.want, text)
				}
				log = result.Violations[0].Log
			}
		})
	}
}
