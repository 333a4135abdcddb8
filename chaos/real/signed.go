package real

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/agent"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/sender"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
)

// Signed requests go to the Internet Computer's interface. Its responses name no round, so their events have none. The
// checks compare a call's reply with the one that the replicas report.

const pollInterval = 50 * time.Millisecond

// SendSigned implements sender.Line.
func (c *client) SendSigned(r *sender.Request) bool {
	q := &request{class: history.Query, node: c.replica, canister: r.Canister, method: r.Content.Method, signed: r,
		arg: r.Content.Arg, caller: r.Content.Sender}
	if !r.IsQuery() {
		m := r.Message()
		q.class = history.Update
		q.session, q.sequence = sender.MessageID(&m)
	}
	e, _ := c.call(q)
	if e.Outcome != history.OK {
		c.nextReplica()
	}
	return e.Outcome == history.OK
}

// sendSigned is like send, for a signed request. The status is always 0: the interface does not report it.
func (c *caller) sendSigned(ctx context.Context, q *request) (history.Event, fsm.Status) {
	r := q.signed
	a := c.agentFor(r, q.node)
	signed, id := r.Identity.Sign(r.Content)
	version := 3
	if !r.IsQuery() && id[0]%3 == 0 { // version 2 only acknowledges a call
		version = 2
	}
	path := fmt.Sprintf("/api/v%d/canister/%s/%s", version, canister.PrincipalText(r.Effective), r.Content.Type)
	response, err := a.Send(ctx, agent.Request{Path: path, Body: envelope.Marshal(signed)})
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return noResponseEvent(history.Refused, err.Error()), 0
	case err != nil:
		return noResponseEvent(history.Unknown, err.Error()), 0
	}
	e, done := sender.SignedEvent(response, id)
	if !done {
		e = awaitStatus(ctx, a, r, response.Certificate)
	}
	if id, _ := canister.CanisterOf(r.Content.Canister); fsm.CanisterID(id) == fsm.CyclesLedger {
		e.Digest = 0 // the client port rewrites the replicated reply as the ledger's
	}
	return e, 0
}

// agentFor returns the agent that sends a request to a replica.
func (c *caller) agentFor(r *sender.Request, node int) *agent.Agent {
	a := &agent.Agent{HTTP: c.http, URL: c.urlOf(node), Identity: r.Identity, Header: http.Header{}}
	if c.config.Token != "" {
		a.Header.Set("Authorization", "Bearer "+c.config.Token)
	}
	if r.FromPage { // of the canister's own site
		scheme, _, _ := strings.Cut(a.URL, ":")
		site := canister.PrincipalText(r.Effective) + ".localhost"
		a.Header.Set("Origin", fmt.Sprintf("%s://%s:%d", scheme, site, portOf(c.addresses[node-1])))
	}
	return a
}

// awaitStatus returns the event for the result of a call. It reads the call's status until there is a result, beginning
// with the certificate that came with the response, if any.
func awaitStatus(ctx context.Context, a *agent.Agent, r *sender.Request, certified []byte) history.Event {
	id := r.Content.ID()
	poll := a.Sign(r.Effective, envelope.Content{Type: envelope.ReadState,
		Paths: envelope.Paths{{envelope.Blob("request_status"), id[:]}}})
	for {
		if certified != nil {
			if e, done := sender.CertifiedEvent(certified, id); done {
				return e
			}
			ctxwait.Sleep(ctx, pollInterval)
		}
		response, err := a.Send(ctx, poll)
		if err != nil {
			return noResponseEvent(history.Unknown, err.Error())
		}
		if certified = response.Certificate; certified == nil {
			return noResponseEvent(history.Unknown, "read the call's status: "+response.Text)
		}
	}
}

func noResponseEvent(outcome history.Outcome, why string) history.Event {
	return history.Event{Kind: history.Returned, Outcome: outcome, Text: why}
}
