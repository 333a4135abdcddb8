package sender

import (
	"net/http"

	"github.com/lockstep-raft/lockstep/chaos/agent"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/ic/certificate"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
)

// SignedEvent returns the Returned event for the response to a signed call or query. done is false if the call has
// been accepted, and its result must be read from a later certificate.
func SignedEvent(r *agent.Response, id envelope.Hash) (e history.Event, done bool) {
	switch {
	case r.Code == http.StatusServiceUnavailable:
		return history.Event{Kind: history.Returned, Outcome: history.Refused, Text: r.Text}, true
	case r.Code >= http.StatusInternalServerError:
		return history.Event{Kind: history.Returned, Outcome: history.Unknown, Text: r.Text}, true
	case r.Code >= http.StatusBadRequest:
		return answerEvent(fsm.StatusRefused, r.Text, nil), true
	case r.Certificate != nil:
		return CertifiedEvent(r.Certificate, id)
	case r.Code == http.StatusAccepted:
		return e, false
	case r.Status == "replied":
		return answerEvent(fsm.StatusReplied, "", r.Reply.Arg), true
	}
	return answerEvent(fsm.StatusRejected, r.RejectMessage, nil), true
}

// CertifiedEvent returns the event for a call's status in a certificate, or false if the call has no result yet.
func CertifiedEvent(certified []byte, id envelope.Hash) (history.Event, bool) {
	tree, _, err := certificate.Decode(certified)
	if err != nil {
		return history.Event{Kind: history.Returned, Outcome: history.Unknown,
			Text: "the certificate is not readable: " + err.Error()}, true
	}
	if reply, found := tree.Lookup("request_status", string(id[:]), "reply"); found {
		e := answerEvent(fsm.StatusReplied, "", reply)
		e.Digest = Digest(fsm.StatusReplied, reply, "")
		return e, true
	}
	text, found := tree.Lookup("request_status", string(id[:]), "reject_message")
	e := answerEvent(fsm.StatusRejected, string(text), nil)
	e.Digest = history.AnyRejection
	return e, found
}

func answerEvent(status fsm.Status, text string, reply []byte) history.Event {
	return history.Event{Kind: history.Returned, Outcome: history.OK, Text: history.AnswerText(status.String(), text),
		Data: ReplyValue(reply)}
}
