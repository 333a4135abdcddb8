package check

import (
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
)

// A critical event is described by its cause, its consequence, and any older corruption that it exposes.
func TestMomentIsTold(t *testing.T) {
	type events = []history.Event
	const ms = time.Millisecond
	var (
		written   = history.Event{At: 500 * ms, Kind: history.Published, Node: 2, Index: 8, Round: 5}
		installed = history.Event{At: 600 * ms, Kind: history.Installed, Node: 2, Index: 8, Round: 5}
		deposed   = history.Event{At: 700 * ms, Kind: history.Note, Node: 1, Term: 3, Text: "node 1 takes a heartbeat"}
		call      = history.Event{At: 1000 * ms, Kind: history.Invoked, Node: 1, Op: 1, Class: history.Update, Text: "put"}
		crash     = history.Event{At: 1000 * ms, Kind: history.Crashed, Node: 2}
		lost      = history.Event{At: 1000 * ms, Kind: history.Note, Node: 1, Text: "node 1 loses a request"}
		query     = history.Event{At: 1000 * ms, Kind: history.Invoked, Node: 1, Op: 2, Class: history.Query}
		entry     = history.Event{At: 1001 * ms, Kind: history.Appended, Node: 1, Index: 9, Term: 3}
		applied   = history.Event{At: 1003 * ms, Kind: history.Applied, Node: 2, Index: 9, Round: 6}
		beside    = history.Event{At: 1004 * ms, Kind: history.Published, Node: 3, Index: 8, Round: 5}
		cut       = history.Event{At: 2000 * ms, Kind: history.Truncated, Node: 1, Index: 9, To: 9}
		failed    = history.Event{At: 2001 * ms, Kind: history.Note, Node: 1, Index: 9, Text: "node 1 fails to write"}
		compacted = history.Event{At: 800 * ms, Kind: history.Compacted, Node: 1, Index: 1, To: 8}
		sent      = history.Event{At: 2000 * ms, Kind: history.InstallBegin, Node: 2, Peer: 1, Index: 8}
		started   = history.Event{At: 2000 * ms, Kind: history.Started, Node: 2, Index: 8}
		older     = history.Event{At: 2000 * ms, Kind: history.Started, Node: 2, Index: 4}
		stored    = history.Event{At: 900 * ms, Kind: history.Appended, Node: 2, Index: 9}
		again     = history.Event{At: 2003 * ms, Kind: history.Applied, Node: 2, Index: 9}
		later     = history.Event{At: 2000 * ms, Kind: history.Installed, Node: 2, Index: 8}
		refused   = history.Event{At: 2002 * ms, Kind: history.CheckpointRefused, Node: 2, Index: 8}
	)
	next := func(kind history.Kind, index uint64) history.Event {
		return history.Event{At: 1005 * ms, Kind: kind, Node: 1, Index: index, Session: 7}
	}
	then := func(e history.Event) string { return "; then, at " + history.Clock(e.At) + ": " + incidentWords(&e) }
	back := func(e history.Event) string {
		return "; it goes back to " + history.Clock(e.At) + ": " + incidentWords(&e)
	}
	for name, test := range map[string]struct {
		run, evidence, doomed, escaped events
		want                           string
	}{
		"a query decides nothing":  {run: events{written, query}, want: written.Words()},
		"the gravest consequence":  {run: events{lost, lost, cut, failed}, doomed: events{cut, failed}, want: lost.Text + then(failed)},
		"what a later fault does":  {run: events{lost, cut, failed}, doomed: events{cut}, want: lost.Text + then(cut)},
		"what happens in any case": {run: events{lost, cut}, doomed: events{cut}, escaped: events{cut}, want: lost.Text},
		"a wrong entry at once":    {run: events{lost, applied}, evidence: events{applied}, want: lost.Text + then(applied)},
		"calls between canisters": {run: events{call, entry, next(history.Appended, 10), next(history.Applied, 10), next(history.Appended, 11),
			next(history.Executed, 11), next(history.Applied, 11)}, want: call.Words() + then(entry) + ", followed at once by entry 10"},
		"a coincidence": {run: events{written, call, entry, applied, beside}, evidence: events{applied}, doomed: events{beside},
			want: call.Words() + then(entry)},
		"a bad restore":   {run: events{installed, call, entry, applied}, evidence: events{applied}, want: call.Words() + then(entry) + back(installed)},
		"a wrong term":    {run: events{deposed, call, entry}, evidence: events{entry}, want: call.Words() + then(entry) + back(deposed)},
		"a cut log":       {run: events{compacted, lost, sent}, doomed: events{sent}, want: lost.Text + then(sent) + back(compacted)},
		"a contradiction": {run: events{written, lost, cut}, evidence: events{written, cut}, doomed: events{cut}, want: lost.Text + then(cut) + back(written)},
		"a bad start":     {run: events{stored, crash, started, again}, evidence: events{again}, doomed: events{started}, want: crash.Words() + then(started)},
		"a bad log":       {run: events{stored, crash, older, again}, evidence: events{again}, doomed: events{older}, want: crash.Words() + then(older) + back(stored)},
		"a later restore": {run: events{call, entry, later, again}, evidence: events{again},
			want: call.Words() + then(entry) + "; the corruption occurs at 2.000s: " + later.Words()},
		"a bad checkpoint": {run: events{written, crash, refused}, evidence: events{refused}, doomed: events{refused},
			want: crash.Words() + then(refused) + back(written)},
	} {
		m := Moment{At: time.Second, Events: test.run, Violation: Violation{At: time.Minute, Evidence: test.evidence}, Doomed: test.doomed, Escaped: test.escaped}
		if got, want := m.Certain().String(), "from 1.000s: "+test.want; got != want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, want)
		}
	}
}

// A run that fails from any starting point is described by the event in which the failure shows.
func TestMomentAtTheStartNamesAnEvent(t *testing.T) {
	run := []history.Event{{Kind: history.Started, Node: 1}, {At: time.Second, Kind: history.Applied, Node: 1, Index: 4, Round: 1}, {At: time.Minute, Kind: history.Ended}}
	m := Moment{Start: true, Events: run, Violation: Violation{Evidence: run[1:]}}
	if got, want := m.Certain().String(), "from the start: the run fails in any case; it shows at 1.000s: "+run[1].Words(); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestMomentOfAFalsePropertyEndsWithIt(t *testing.T) {
	const ms = time.Millisecond
	var (
		call      = history.Event{At: 1000 * ms, Kind: history.Invoked, Node: 1, Op: 1, Class: history.Update, Text: "put"}
		entry     = history.Event{At: 1001 * ms, Kind: history.Appended, Node: 1, Index: 9}
		judged    = history.Event{At: 1003 * ms, Kind: history.Judged, Outcome: history.Refused}
		restarted = history.Event{At: 1004 * ms, Kind: history.Started, Node: 2}
	)
	m := Moment{At: call.At, Doomed: []history.Event{restarted},
		Events: []history.Event{call, entry, judged, restarted,
			{At: 1005 * ms, Kind: history.Appended, Node: 1, Index: 10},
			{At: 1006 * ms, Kind: history.Applied, Node: 1, Index: 10}},
		Violation: Violation{Checker: Properties, At: judged.At, Evidence: []history.Event{judged}}}

	want := "from 1.000s: " + call.Words() + "; then, at 1.001s: " + entry.Words()
	if got := m.Certain().String(); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
