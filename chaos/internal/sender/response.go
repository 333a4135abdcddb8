package sender

import (
	"errors"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// ReturnedEvent returns the Returned event of a call that has a result. The caller sets Op.
func ReturnedEvent(class history.Class, r *node.Response) history.Event {
	e := history.Event{Kind: history.Returned, Outcome: history.OK, Text: history.AnswerText(r.Status.String(), r.Text),
		Round: r.Round, Index: r.Index, Data: ReplyValue(r.Reply)}
	if root, err := pagetrie.ParseHash(r.Root); err == nil {
		e.Root = root
	}
	e.Digest = Digest(r.Status, r.Reply, r.Text)
	if class == history.Update && Ran(r.Status) {
		e.Ran = r.Round
	}
	return e
}

// ReplyValue returns the Data of a Returned event. Of a long error it keeps as much as it can, since the usual prefix
// may end within the type table, and the checks must see that it is an error.
func ReplyValue(reply []byte) history.Value {
	v := history.ValueOf(reply)
	if v.Size != 0 && callresult.Of(fsm.StatusReplied.String(), reply, nil) == callresult.ErrorReply {
		v.Bytes = string(reply[:history.MaxValue])
	}
	return v
}

// Digest returns the digest of a result, or 0 if the reply's bytes are unknown. That happens when a message with a long
// reply is retried: its session did not keep the reply, and returns an explanatory text instead. No other result with
// StatusReplied has a text. It is also 0 for the retry of a failure whose text the session has shortened.
func Digest(status fsm.Status, reply []byte, text string) history.Digest {
	replyDropped := status == fsm.StatusReplied && len(reply) == 0 && text != ""
	if replyDropped || fsm.IsShortenedForRetry(text) {
		return 0
	}
	return history.DigestOfParts(byte(status), reply, []byte(text))
}

// CallerText returns the history.Event.Caller of a principal.
func CallerText(principal []byte) string {
	if len(principal) == 0 || string(principal) == envelope.Anonymous {
		return ""
	}
	return canister.PrincipalText(principal)
}

// MessageID returns the session and sequence number that stand for a message in a history.
func MessageID(m *fsm.Message) (session, sequence uint64) {
	if m.Extra != nil && m.Extra.Request != nil {
		return history.RequestSession(m.Extra.Request.ID), 1
	}
	return uint64(m.Session), m.Sequence
}

// FailedEvent returns the Returned event of a call without a result.
func FailedEvent(err error) history.Event {
	e := history.Event{Kind: history.Returned, Outcome: history.Unknown, Text: err.Error()}
	var call *node.CallError
	if errors.As(err, &call) && call.Outcome == node.OutcomeRefused {
		e.Outcome = history.Refused
	}
	return e
}

// Ran reports whether a message with this status was executed.
func Ran(s fsm.Status) bool {
	switch s {
	case fsm.StatusReplied, fsm.StatusRejected, fsm.StatusNoReply, fsm.StatusTrapped, fsm.StatusOutOfFuel:
		return true
	}
	return false
}
