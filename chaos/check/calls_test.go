package check

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

// calls is a history of calls alone.
type calls []history.Event

func (c *calls) add(method string, class history.Class, outcome history.Outcome, text string) {
	op := uint64(len(*c) + 1)
	*c = append(*c, history.Event{Kind: history.Invoked, Op: op, Class: class, Text: method},
		history.Event{Kind: history.Returned, Op: op, Outcome: outcome, Text: text})
}

func (c *calls) judge(t *testing.T) Verdict {
	return Judge(t.Context(), &history.Log{Header: history.Header{Replicas: 3}, Events: *c}, Config{})
}

// TestCallsByMethod: a verdict reports how the calls of each method ended, and why. A run without a successful update
// is inconclusive.
func TestCallsByMethod(t *testing.T) {
	var c calls
	c.add(":open-session", history.Update, history.OK, "replied")
	c.add("c:start", history.Update, history.OK, "replied")
	c.add("c.put", history.Update, history.OK, history.AnswerText("trapped", "closed: the vault"))
	c.add("c.put", history.Update, history.OK, history.AnswerText("trapped", "closed: the vault"))
	c.add("c.put", history.Update, history.OK, history.AnswerText("trapped", "open"))
	for range 4 {
		c.add("c.put", history.Update, history.Refused, "no leader")
		c.add("c.get", history.Query, history.OK, history.AnswerText("trapped", "nothing there"))
	}
	c.add("c.get", history.StaleQuery, history.OK, "replied")
	v := c.judge(t)
	want := []CallCount{
		{Method: "c.get", Query: true, Ended: "trapped", Calls: 4, Reason: "nothing there"}, {Method: "c.get", Query: true, Ended: "replied", Calls: 1},
		{Method: "c.put", Ended: notTaken, Calls: 4, Reason: "no leader"}, {Method: "c.put", Ended: "trapped", Calls: 3, Reason: "closed: the vault"},
		{Method: "c:start", Ended: "replied", Calls: 1}}
	const doubt = "no update succeeded, most often c.put ended trapped: closed: the vault."
	if !slices.Equal(v.Calls, want) || v.Judgement != verdict.Undecided || !strings.Contains(v.Sentence, doubt) {
		t.Errorf("%+v: %s", v.Calls, v.Sentence)
	}
	c.add("c.put", history.Update, history.OK, "replied")
	if v := c.judge(t); strings.Contains(v.Sentence, "succeeded") {
		t.Error(v.Sentence)
	}
}

// TestQueriesAlone: a run with only queries is conclusive if one of them succeeded.
func TestQueriesAlone(t *testing.T) {
	var c calls
	c.add("c.get", history.Query, history.OK, history.AnswerText("out-of-fuel", ""))
	if v := c.judge(t); !strings.Contains(v.Sentence, "no query succeeded, most often c.get ended out-of-fuel.") {
		t.Error(v.Sentence)
	}
	c.add("c.get", history.Query, history.OK, "replied")
	if v := c.judge(t); strings.Contains(v.Sentence, "succeeded") {
		t.Error(v.Sentence)
	}
}

// TestNoUpdateReplied: an update that returns without a reply keeps its changes. A run with only such updates passes,
// with a note about it.
func TestNoUpdateReplied(t *testing.T) {
	var c calls
	sentence := func() string { return Judge(t.Context(), &history.Log{Events: c}, Config{Without: Names()}).Sentence }
	c.add("c:start", history.Update, history.OK, "replied")
	c.add("c.get", history.Query, history.OK, "replied")
	c.add("c.put", history.Update, history.OK, "no-reply")
	if got := sentence(); !strings.HasPrefix(got, "AGREED") || !strings.Contains(got, ". NO UPDATE REPLIED: 1 update returned") {
		t.Error(got)
	}
	c.add("c.set", history.Update, history.OK, "replied")
	if got := sentence(); strings.Contains(got, "REPLIED") {
		t.Error(got)
	}
}
