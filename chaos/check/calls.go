package check

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
)

// notTaken is the outcome of a call that no replica accepted, and which therefore had no effect.
const notTaken = "not-taken"

// callCounts counts the calls of a history by method and outcome.
type callCounts struct {
	open    map[uint64]openCall // calls that have not returned, by Event.Op
	counts  CallCounts
	streaks map[openCall]*streak
	// changedLimits is set once a client has asked to change limits.
	changedLimits bool
	// noted holds the different warnings that clients have recorded as notes.
	noted []string
}

type openCall struct {
	method string
	query  bool
}

func (c *callCounts) learn(e *history.Event) {
	switch e.Kind {
	case history.Note:
		text, warns := strings.CutPrefix(e.Text, "warning: ") // see package sender
		if text = textfile.Escape(text, ""); warns && len(c.noted) < maxWarnings && !slices.Contains(c.noted, text) {
			c.noted = append(c.noted, text)
		}
	case history.Invoked:
		c.changedLimits = c.changedLimits || strings.HasSuffix(e.Text, ":limits")
		if e.Text == "" || strings.HasPrefix(e.Text, ":") { // not a call to a canister: it opens a session
			return
		}
		if c.open == nil {
			c.open, c.counts = make(map[uint64]openCall), make(CallCounts)
			c.streaks = make(map[openCall]*streak)
		}
		c.open[e.Op] = openCall{e.Text, e.Class != history.Update}
	case history.Returned:
		call, known := c.open[e.Op]
		if !known {
			return
		}
		delete(c.open, e.Op)
		ended, reason := e.Answer()
		switch {
		case e.Outcome == history.Refused:
			ended = notTaken
		case ended == "":
			ended = e.Outcome.String()
		}
		count := CallCount{Method: call.method, Query: call.query, Ended: ended, Reason: reason}
		c.counts.AddReply(count, []byte(e.Data.Bytes))
		if c.streaks[call] == nil {
			c.streaks[call] = &streak{}
		}
		c.streaks[call].add(count, e.Round)
	}
}

// isLifecycle reports whether a call is a lifecycle change, such as kv:stop, rather than a method call.
func isLifecycle(title string) bool {
	_, kind, found := strings.CutLast(title, ":")
	return found && slices.Contains(lifecycleKinds, kind)
}

var lifecycleKinds = []string{"install", "upgrade", "reinstall", "stop", "start", "delete", "limits"}

// failures summarises the answered calls that failed, as in " (5 trapped, 2 refused)", or returns "".
func failures(counts []CallCount) string {
	var parts []string
	for _, ended := range []string{"rejected", "trapped", "out-of-fuel", "refused"} {
		n := uint64(0)
		for _, c := range counts {
			if c.Ended == ended {
				n += c.Calls
			}
		}
		if n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, ended))
		}
	}
	if parts == nil {
		return ""
	}
	return " (" + strings.Join(parts, ", ") + ")"
}
