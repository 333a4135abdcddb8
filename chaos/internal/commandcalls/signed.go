package commandcalls

import (
	"net/http"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/agent"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/sender"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
)

// maxAccepted bounds the signed calls whose result the command has yet to read. Beyond it, results are unknown.
const maxAccepted = 1 << 12

// listenSigned is listen for the Internet Computer's interface. Its requests name a canister by its principal.
func (r *Recorder) listenSigned(request *http.Request) listener {
	signed, err := envelope.Decode(peekBody(request))
	if err != nil {
		return nil
	}
	content := &signed.Content
	if content.Type == envelope.ReadState {
		return &wholeBody{done: func(code int, body []byte) { r.statusRead(content.Paths, code, body) }}
	}
	id := content.ID()
	e := history.Event{Class: history.Query, Text: canister.PrincipalText(content.Canister) + "." + content.Method,
		Caller: sender.CallerText(content.Sender), Data: history.ValueOf(content.Arg)}
	if content.Type == envelope.Call {
		e.Class, e.Session, e.Sequence = history.Update, history.RequestSession(id), 1
	}
	c := r.begin(e)
	return &wholeBody{done: func(code int, body []byte) {
		response, err := agent.DecodeResponse(code, body)
		if err != nil || code == 0 {
			c.end(unknown("the response is incomplete or not readable"))
		} else if e, done := sender.SignedEvent(response, id); done {
			c.end(e)
		} else {
			r.accept(id, c)
		}
	}}
}

// accept keeps a call open until the command reads its status.
func (r *Recorder) accept(id envelope.Hash, c *call) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.accepted[id] != nil || len(r.accepted) >= maxAccepted {
		c.end(unknown("accepted without a result"))
		return
	}
	if r.accepted == nil {
		r.accepted = map[envelope.Hash]*call{}
	}
	r.accepted[id] = c
}

// statusRead ends the accepted calls whose results are in the response to a read_state request.
func (r *Recorder) statusRead(paths envelope.Paths, code int, body []byte) {
	response, err := agent.DecodeResponse(code, body)
	if err != nil || response.Certificate == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, path := range paths {
		if len(path) < 2 || string(path[0]) != "request_status" || len(path[1]) != len(envelope.Hash{}) {
			continue
		}
		id := envelope.Hash(path[1])
		if c := r.accepted[id]; c != nil {
			if e, done := sender.CertifiedEvent(response.Certificate, id); done {
				c.end(e)
				delete(r.accepted, id)
			}
		}
	}
}
