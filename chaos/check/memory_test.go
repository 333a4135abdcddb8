package check

import (
	"reflect"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/history/synth"
)

// A run may go on for weeks. No table of any checker may have a row for each round, message, query or call with an unknown end.
func TestNoCheckerKeepsEveryMessage(t *testing.T) {
	const window, rounds = 100, 10_000
	s := New(Config{Header: history.Header{Format: 1, Replicas: 2}, Window: window, Bounds: []Bound{}})
	s.Observe(&history.Event{Kind: history.Healed})
	for round := uint64(1); round <= rounds; round++ {
		for _, e := range eventsOfRound(round) {
			e.At = time.Duration(round) * time.Millisecond
			if v := s.Observe(&e); v != nil {
				t.Fatal(v)
			}
		}
	}
	eachTable(reflect.ValueOf(s), "", map[uintptr]bool{}, func(name string, rows int) {
		if rows > rounds/2 {
			t.Errorf("%s has %d rows after %d rounds, with a window of %d", name, rows, rounds, window)
		}
	})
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

// eachTable calls found with the length of each map and slice below v.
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
