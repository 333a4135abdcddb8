package pastcalls

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/calltext"
	"github.com/lockstep-raft/lockstep/recovery/moment"
)

// Call is a client's message in the log. Its JSON is the output of `cluster replay --calls`, and cuts no value.
type Call struct {
	Round uint64    `json:"round"`
	Time  time.Time `json:"time"`
	// Kind is "update" for a call of a method. The other kinds, such as "upgrade", have no Method.
	Kind     string `json:"kind"`
	Program  string `json:"program,omitempty"`
	Method   string `json:"method,omitempty"`
	Session  uint64 `json:"session,omitempty"`
	Sequence uint64 `json:"sequence,omitempty"`
	// Args is an array. ArgBytes is the argument itself, if Args is missing or may not repeat it exactly.
	Args     json.RawMessage `json:"args,omitempty"`
	ArgBytes []byte          `json:"arg_bytes,omitempty"`

	// Status is "" if the call was not replayed. Error is the method's error, or the text of a failure.
	Status     string          `json:"status,omitempty"`
	Result     json.RawMessage `json:"result,omitempty"`
	ReplyBytes []byte          `json:"reply_bytes,omitempty"`
	Error      string          `json:"error,omitempty"`
	// IsRetry is set for a copy of an earlier call, which did not run again.
	IsRetry bool `json:"retry,omitempty"`
	// Began is set for the late result of a call that was pending. It is the round of that call.
	Began uint64 `json:"began,omitempty"`

	text string
}

// String returns the call on one line, with long values cut.
func (c *Call) String() string {
	line := fmt.Sprintf("%d  %s  %s", c.Round, moment.Format(c.Time), c.text)
	switch {
	case c.IsRetry:
		line += " (a retry, which did not run again)"
	case c.Began > 0:
		line += fmt.Sprintf(" (the result of the call in round %d)", c.Began)
	}
	return line
}

// isCall reports whether a message is listed. A bootstrap entry must never be: it holds the cluster's secret.
func isCall(m *fsm.Message) bool {
	switch m.Kind {
	case fsm.KindOpenSession, fsm.KindCharter, fsm.KindRestore, fsm.KindOutcall:
		return false
	}
	return true
}

// newCall describes a message without its result.
func (p *program) newCall(number uint64, round *fsm.Round, m *fsm.Message) *Call {
	c := &Call{Round: number, Time: time.Unix(0, round.Time).UTC(), Kind: m.Kind.String(), Program: m.Canister,
		Session: uint64(m.Session), Sequence: m.Sequence}
	if m.Kind == fsm.KindUpdate {
		c.Method = p.MethodName(m.Method)
		c.Args = portable(p.ArgsJSON(m.Method, m.Arg))
		c.text = calltext.Plain(m.Canister) + "." + p.Call(m.Method, m.Arg)
	} else {
		c.text = calltext.Plain(strings.TrimSpace(c.Kind + " " + m.Canister))
	}

	if m.Kind == fsm.KindLimits {
		c.text += " " + calltext.Quoted(m.Arg)
	}
	if c.Args == nil || p.NeedsExactText(m.Method, m.Arg) {
		c.ArgBytes = m.Arg
	}
	return c
}

// halfPair matches the first half of a surrogate pair that lacks its second, as in an emoji that JavaScript has cut.
var halfPair = regexp.MustCompile(`(?i)[^\\](\\\\)*\\ud[89ab]..([^\\]|\\[^u]|\\u[^d]|\\ud[^c-f])`)

// portable returns text, or nil if jq would stop at it, and so lose all later calls.
func portable(text json.RawMessage) json.RawMessage {
	if halfPair.Match(text) {
		return nil
	}
	return text
}

// addResult completes the description of the message m.
func (p *program) addResult(c *Call, m *fsm.Message, r *fsm.Result) {
	c.Status = r.Status.String()
	c.text += " → "
	switch {
	case r.Status != fsm.StatusReplied:
		c.Error = r.Text
		c.text += c.Status
		headline, _, isCut := strings.Cut(strings.TrimPrefix(r.Text, "canister trapped: "), "\n")
		if headline != "" {
			c.text += ": " + calltext.Plain(headline)
		}
		if isCut {
			c.text += " …"
		}
	case m.Kind != fsm.KindUpdate || len(r.Reply) == 0:
		c.text += "ok"
	default:
		c.Result, c.Error = p.ResultJSON(m.Method, r.Reply)
		if c.Error != "" {
			c.text += "error: " + calltext.Plain(c.Error)
			return
		}
		c.Result = portable(c.Result)
		if c.Result == nil {
			c.ReplyBytes = r.Reply
		}
		c.text += p.Reply(m.Method, r.Reply)
	}
}
