package check

import (
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/synth"
)

// A run may go on for weeks. No table of any checker may have a row for each round, message, query or call with an unknown end.
func TestNoCheckerKeepsEveryMessage(t *testing.T) {
	const window, rounds = 100, 10_000
	s := New(Config{Header: history.Header{Format: 1, Replicas: 2}, Window: window, Bounds: []Bound{}})
	s.Observe(&history.Event{Kind: history.Healed})
	observeSteps(t, s, eventsOfRound, 1, rounds)
	eachTable(reflect.ValueOf(s), "", map[uintptr]bool{}, func(name string, rows int) {
		if rows > rounds/2 {
			t.Errorf("%s has %d rows after %d rounds, with a window of %d", name, rows, rounds, window)
		}
	})
}

// Within the window, the checkers must be frugal too: a history is checked again in little more memory than the program
// needs anyway, even if it has a million events.
func TestRetainedBytesPerEvent(t *testing.T) {
	refused := func(op uint64) []history.Event {
		return []history.Event{{Kind: history.Invoked, Class: history.Query, Op: op, Text: "kv.get"},
			{Kind: history.Returned, Outcome: history.Refused, Op: op, Text: "no leader"}}
	}
	for _, c := range []struct {
		name   string
		events func(step uint64) []history.Event
		most   int64
	}{{name: "refused queries", events: refused, most: 1}, {name: "rounds", events: eventsOfRound, most: 20}} {
		s := New(Config{Header: history.Header{Format: 2, Replicas: 2}, Bounds: []Bound{}})
		const steps = 8 * unpackedRows
		observeSteps(t, s, c.events, 1, steps)
		heap, events := liveHeap(), s.totals.Events
		observeSteps(t, s, c.events, steps+1, 3*steps)
		if each := (liveHeap() - heap) / int64(s.totals.Events-events); each > c.most {
			t.Errorf("%s: %d bytes are retained for each event, want at most %d", c.name, each, c.most)
		}
		runtime.KeepAlive(s)
	}
}

// A checker still finds a conflict with an event that it packed long ago, and shows that event as it was.
func TestPackedEventsAreEvidence(t *testing.T) {
	const round, last = 7, 3 * unpackedRows
	for _, c := range []struct {
		checker string
		kind    history.Kind
		change  func(*history.Event)
	}{
		{checker: "root-agreement", kind: history.Applied, change: func(e *history.Event) { e.Root[31]++ }},
		{checker: "log-matching", kind: history.Appended, change: func(e *history.Event) { e.Digest++ }},
		{checker: "committed-kept", kind: history.Applied,
			change: func(e *history.Event) { e.Kind, e.Term = history.Committed, 2 }},
		{checker: "exactly-once", kind: history.Executed, change: func(e *history.Event) { e.Round, e.Ran = last, last }},
	} {
		s := New(Config{Header: history.Header{Format: 1, Replicas: 2}, Bounds: []Bound{}})
		observeSteps(t, s, eventsOfRound, 1, last)
		events := eventsOfRound(round)
		old := events[slices.IndexFunc(events, func(e history.Event) bool { return e.Kind == c.kind })]
		old.At = round * time.Millisecond
		conflict := old
		conflict.Node, conflict.At = 2, last*time.Millisecond
		c.change(&conflict)
		v := s.Observe(&conflict)
		if c.checker == "committed-kept" { // it keeps the latest report of an entry without a digest
			old.Node = 2
		}
		if v == nil || v.Checker != c.checker || !slices.Contains(v.Evidence, old) {
			t.Errorf("%s: got %+v, want a violation that shows %+v", c.checker, v, old)
		}
	}
}

// observeSteps passes the events of the steps first to last to s, one step a millisecond.
func observeSteps(t *testing.T, s *Suite, events func(step uint64) []history.Event, first, last uint64) {
	t.Helper()
	for step := first; step <= last; step++ {
		for _, e := range events(step) {
			e.At = time.Duration(step) * time.Millisecond
			if e.Kind == history.Invoked || e.Kind == history.Returned {
				e.Data = history.ValueOf(make([]byte, 500))
			}
			if v := s.Observe(&e); v != nil {
				t.Fatal(v)
			}
		}
	}
}

func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// eventsOfRound are those of one update on two replicas, of a query, and of an update that is lost.
func eventsOfRound(r uint64) []history.Event {
	update, query, lost := 3*r, 3*r+1, 3*r+2
	events := []history.Event{{Kind: history.Invoked, Class: history.Update, Op: update, Session: 1, Sequence: r, Text: "kv.put"}}
	for n := uint8(1); n <= 2; n++ {
		events = append(events, history.Event{Kind: history.Appended, Node: n, Index: r, Term: 1, Digest: 5},
			history.Event{Kind: history.Executed, Node: n, Index: r, Round: r, Ran: r, Session: 1, Sequence: r, Digest: 7},
			history.Event{Kind: history.Applied, Node: n, Index: r, Round: r, Term: 1, Root: synth.Root(r)},
			history.Event{Kind: history.Published, Node: n, Index: r, Round: r, Term: 1, Root: synth.Root(r)})
		if r > 200 {
			events = append(events, history.Event{Kind: history.Compacted, Node: n, Index: r - 200, To: r - 200})
		}
	}
	return append(events,
		history.Event{Kind: history.Returned, Outcome: history.OK, Op: update, Index: r, Round: r, Ran: r, Digest: 7, Text: "replied"},
		history.Event{Kind: history.Invoked, Class: history.Query, Op: query, Text: "kv.get"},
		history.Event{Kind: history.Returned, Outcome: history.OK, Op: query, Index: r, Round: r, Digest: 8, Text: "replied"},
		history.Event{Kind: history.Invoked, Class: history.Update, Op: lost, Session: 2, Sequence: r, Text: "kv.put"},
		history.Event{Kind: history.Returned, Outcome: history.Unknown, Op: lost})
}

// eachTable calls found with the length of each table, map and slice below v.
func eachTable(v reflect.Value, name string, seen map[uintptr]bool, found func(name string, rows int)) {
	switch v.Kind() {
	case reflect.Pointer:
		if !seen[v.Pointer()] {
			seen[v.Pointer()] = true
			eachTable(v.Elem(), name, seen, found)
		}
	case reflect.Interface:
		eachTable(v.Elem(), name, seen, found)
	case reflect.Struct:
		if strings.HasPrefix(v.Type().Name(), "table[") {
			found(name, int(v.FieldByName("rows").Int()))
		}
		for field, value := range v.Fields() {
			eachTable(value, v.Type().Name()+"."+field.Name, seen, found)
		}
	case reflect.Map, reflect.Slice:
		found(name, v.Len())
		for _, row := range v.Seq2() {
			eachTable(row, name, seen, found)
		}
	}
}
