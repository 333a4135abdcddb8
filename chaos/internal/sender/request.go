package sender

import (
	"encoding/binary"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
)

// requestLifetime is how long a request stays valid, as with real agents.
const requestLifetime = 4 * time.Minute

// Request is a call or query for the Internet Computer's interface. Every attempt sends the same Content, and so has
// the same ID.
type Request struct {
	Identity *envelope.Identity
	Content  envelope.Content
	// Canister is the name of the called canister, and Effective the principal for the request's URL.
	Canister  string
	Effective []byte
	// FromPage is set if a web page sends the request.
	FromPage bool
}

func (c *Client) newRequest(m workload.Message) *Request {
	identity := workload.SignerIdentity(m.Signer)
	// A nil Blob is left out of a request, but an empty one must be sent.
	content := envelope.Content{Type: envelope.Call, Sender: identity.Principal(), Canister: envelope.Blob{},
		Method: m.Method, Arg: append(envelope.Blob{}, m.Arg...),
		Nonce:  binary.BigEndian.AppendUint64(nil, c.Random.Uint64()),
		Expiry: uint64(time.Now().Add(requestLifetime).UnixNano())}
	if m.Query {
		content.Type = envelope.Query
	}
	if m.Canister != fsm.ManagementCanister {
		content.Canister = m.Effective
	}
	return &Request{Identity: identity, Content: content, Canister: m.Canister, Effective: m.Effective,
		FromPage: m.Signer == workload.PageSigner}
}

// IsQuery reports whether the request is a query.
func (r *Request) IsQuery() bool { return r.Content.Type == envelope.Query }

// Message returns the message that a leader proposes for the request.
func (r *Request) Message() fsm.Message {
	c := &r.Content
	request := &fsm.Request{ID: c.ID(), Expiry: int64(c.Expiry), Target: c.Canister, Effective: r.Effective}
	return fsm.Message{Kind: fsm.KindUpdate, Caller: c.Sender, Canister: r.Canister, Method: c.Method, Arg: c.Arg,
		Extra: &fsm.MessageExtra{Request: request, FromPage: r.FromPage}}
}

// sendSigned sends a signed request until it is answered, at most maxTries times. It sometimes resends an answered
// request, to test the handling of duplicates.
func (c *Client) sendSigned(r *Request) {
	answered := c.Line.SendSigned(r)
	for try := 1; !answered && try < maxTries && c.Line.BackOff(); try++ {
		answered = c.Line.SendSigned(r)
	}
	if answered && c.Random.Float64() < c.Work.Spec.Duplicates {
		c.Line.SendSigned(r)
	}
}
