package check

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
)

// commandLog is the history of a direct command.
type commandLog struct{ history.Log }

func newCommandLog() *commandLog {
	header := history.Header{Replicas: 1, Command: "./e2e", Parameters: []history.Parameter{history.JudgedCommand}}
	return &commandLog{history.Log{Header: header}}
}

func (l *commandLog) add(e history.Event) {
	e.At = time.Duration(len(l.Events)+1) * time.Millisecond
	l.Events = append(l.Events, e)
}

// call adds an attempt that is answered from a round, or refused if that is 0. A sequence of 0 is outside a session.
func (l *commandLog) call(class history.Class, sequence, round uint64) {
	op := uint64(len(l.Events) + 1)
	l.add(history.Event{Kind: history.Invoked, Command: true, Op: op, Class: class, Text: "app.add",
		Session: min(sequence, 1) * 7, Sequence: sequence})

	returned := history.Event{Kind: history.Returned, Command: true, Op: op, Outcome: history.OK, Round: round,
		Digest: history.Digest(op)}
	if round == 0 {
		returned.Outcome = history.Refused
	} else if class == history.Update {
		returned.Ran = round
	}
	l.add(returned)
}

func (l *commandLog) update(sequence, round uint64) { l.call(history.Update, sequence, round) }

func (l *commandLog) executed(sequence, round uint64) {
	l.add(history.Event{Kind: history.Executed, Node: 1, Session: 7, Sequence: sequence, Round: round, Ran: round,
		Digest: 99})
}

// violated returns the first check that fails, or "".
func (l *commandLog) violated() string {
	s := New(Config{Header: l.Header})
	for i := range l.Events {
		if v := s.Observe(&l.Events[i]); v != nil {
			return v.Checker
		}
	}
	return ""
}

func TestCallsOfADirectCommandAreJudged(t *testing.T) {
	for _, c := range []struct {
		name, want string
		calls      func(l *commandLog)
	}{
		{name: "a retry", calls: func(l *commandLog) { l.update(1, 5); l.update(0, 6); l.update(1, 5) }},
		{name: "an earlier attempt was not recorded", calls: func(l *commandLog) { l.update(0, 6); l.update(1, 5) }},
		{name: "an unrecorded attempt ran", calls: func(l *commandLog) { l.update(1, 0); l.executed(1, 5) }},
		{name: "an unrecorded call ran", calls: func(l *commandLog) { l.update(1, 5); l.executed(2, 6) }},
		{name: "a reply in JSON", calls: func(l *commandLog) { l.executed(1, 5); l.update(1, 5) }},
		{name: "a stale query", calls: func(l *commandLog) { l.update(1, 5); l.call(history.StaleQuery, 0, 4) }},

		{name: "a query misses an update", want: "linearizability",
			calls: func(l *commandLog) { l.update(1, 5); l.call(history.Query, 0, 4) }},
		{name: "an update runs too early", want: "linearizability",
			calls: func(l *commandLog) { l.update(1, 5); l.update(0, 5) }},
		{name: "a retry runs again", want: "exactly-once",
			calls: func(l *commandLog) { l.update(1, 5); l.update(1, 6) }},
		{name: "a reply names another round", want: "exactly-once",
			calls: func(l *commandLog) { l.executed(1, 5); l.update(1, 6) }},
	} {
		l := newCommandLog()
		c.calls(l)
		if got := l.violated(); got != c.want {
			t.Errorf("%s: the violation is %q, want %q", c.name, got, c.want)
		}

		// Earlier histories, and those with the default proxy, keep their verdicts.
		l.Header.Parameters = nil
		if got := l.violated(); got != "" {
			t.Errorf("%s: without JudgedCommand, %s is violated", c.name, got)
		}
	}
}

func TestRefusalsDoNotDisplaceALostReply(t *testing.T) {
	l := newCommandLog()
	l.add(history.Event{Kind: history.Note, Node: 1, Text: lostReplyNote + " to app.Add"})
	l.add(history.Event{Kind: history.Note, Node: 1, Text: unknownNote + " of app.Add"})
	for i := range 100 {
		l.add(history.Event{Kind: history.Note, Node: 1, Text: fmt.Sprint(commandNote, "refusal ", i)})
	}
	l.add(history.Event{Kind: history.CommandEnded, Outcome: history.Refused, Text: "failed"})

	findings := Judge(t.Context(), &l.Log, Config{}).Findings
	var got []string
	for _, e := range findings[len(findings)-1].Violation.Evidence {
		got = append(got, e.Text)
	}
	want := []string{"command: lost reply to app.Add", "command: unknown outcome of app.Add", "command: refusal 95",
		"command: refusal 96", "command: refusal 97", "command: refusal 98", "command: refusal 99", "failed"}
	if !slices.Equal(got, want) {
		t.Errorf("the evidence is %q", got)
	}
}
