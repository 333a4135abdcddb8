package raftguard

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"
)

type memoryHint struct{ Position }

func (h *memoryHint) Load() Position   { return h.Position }
func (h *memoryHint) Store(p Position) { h.Position = p }

// The replica's log begins at entry 4, is committed up to entry 6, and has an uncommitted entry 7.
func TestCommitGuard(t *testing.T) {
	entry := func(index, term uint64, data string) []*raft.Log {
		return []*raft.Log{{Index: index, Term: term, Data: []byte(data)}}
	}
	log := raft.NewInmemStore()
	for index, term := range map[uint64]uint64{4: 2, 5: 2, 6: 4, 7: 4} {
		if err := log.StoreLogs(entry(index, term, "own")); err != nil {
			t.Fatal(err)
		}
	}
	for name, c := range map[string]struct {
		leader leaderLog
		lost   uint64
	}{
		"heartbeat":              {leaderLog{term: 4}, 0},
		"same log":               {leaderLog{term: 4, previous: Position{5, 2}, entries: entry(6, 4, "own")}, 0},
		"nothing new":            {leaderLog{term: 4, previous: Position{6, 4}, previousIsLast: true}, 0},
		"uncommitted entry":      {leaderLog{term: 5, previous: Position{6, 4}, entries: entry(7, 5, "other")}, 0},
		"compacted entry":        {leaderLog{term: 5, previous: Position{1, 1}, entries: entry(2, 2, "own")}, 0},
		"committed entry":        {leaderLog{term: 5, previous: Position{5, 2}, entries: entry(6, 5, "other")}, 6},
		"earlier entry":          {leaderLog{term: 5, previous: Position{5, 3}}, 5},
		"later term, compacted":  {leaderLog{term: 5, previous: Position{2, 5}}, 2},
		"earlier term, later on": {leaderLog{term: 5, previous: Position{9, 3}}, 9},
		"same term, other data":  {leaderLog{term: 4, previous: Position{5, 2}, entries: entry(6, 4, "other")}, 6},
		"same term, shorter log": {leaderLog{term: 4, previous: Position{5, 2}, previousIsLast: true}, 6},
	} {
		hint := &memoryHint{Position{6, 4}}
		g := newCommitGuard(&Config{Commits: hint}, log, &logBase{3, 2})
		if got := g.firstLost(c.leader, *g.newest.Load()); got != c.lost {
			t.Errorf("%s: lost entry %d, want %d", name, got, c.lost)
		}
		if g.advance(Position{5, 2}); hint.Position != (Position{6, 4}) { // as when the log is applied again
			t.Errorf("the hint went back to %v", hint.Position)
		}
	}
}

// The log has the entries 1 to 3 of term 2.
func TestOpenRefusesAnOutdatedLog(t *testing.T) {
	for name, tc := range map[string]struct {
		committed Position
		isJoining bool
		isRefused bool
	}{
		"no hint":                {},
		"an outdated hint":       {committed: Position{2, 2}},
		"all entries committed":  {committed: Position{3, 2}},
		"a joining replica":      {committed: Position{9, 2}, isJoining: true},
		"a short log":            {committed: Position{4, 2}, isRefused: true},
		"an entry of other term": {committed: Position{3, 3}, isRefused: true},
	} {
		store := raft.NewInmemStore()
		for index := range uint64(3) {
			if err := store.StoreLog(&raft.Log{Index: index + 1, Term: 2}); err != nil {
				t.Fatal(err)
			}
		}
		if err := RestoreTerm(store, 2); err != nil {
			t.Fatal(err)
		}

		_, transport := raft.NewInmemTransport("")
		_, err := Open(Config{Logs: store, Stable: store, Snapshots: raft.NewInmemSnapshotStore(), Transport: transport,
			Marker: &memo{on: tc.isJoining}, Commits: &memoryHint{tc.committed}})
		if _, is := errors.AsType[*OutdatedLogError](err); is != tc.isRefused || IsLoss(err) != (err != nil) {
			t.Errorf("%s: got the error %v", name, err)
		}
	}
}
