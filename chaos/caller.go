package chaos

import (
	"context"
	"fmt"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/sender"
	"github.com/lockstep-raft/lockstep/chaos/propertymonitor"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
)

// remoteCaller implements Caller over the replicas' client ports. It sends updates in the client's session, and queries
// and lifecycle changes without a session. It records each call in the run's history.
type remoteCaller struct {
	client  *node.Client
	session *node.Session
	modules []workload.Module
	record  *record
	monitor *propertymonitor.Monitor
	number  uint32
	// sequence mirrors the sequence number of the session's latest update, for the history.
	sequence uint64
	reason   string // text of the last response
	reply    []byte
}

// Reason returns the explanation in the last response, or "".
func (c *remoteCaller) Reason() string { return c.reason }

// Reply returns the reply in the last response.
func (c *remoteCaller) Reply() []byte { return c.reply }

// Call sends a message and waits for its outcome.
func (c *remoteCaller) Call(ctx context.Context, m workload.Message) (fsm.Status, error) {
	invoked := history.Event{Kind: history.Invoked, Class: history.Update, Op: c.record.calls.Add(1), Client: c.number,
		Text: m.Title(), Caller: sender.CallerText(m.Caller), Data: history.ValueOf(m.Arg)}
	switch {
	case m.Query:
		invoked.Class = history.Query
	case m.Change == 0:
		c.sequence++
		invoked.Session, invoked.Sequence = c.session.ID(), c.sequence
	default:
		change, _ := m.Replicated(c.modules) // send reports the error
		invoked.Data = history.ValueOf(change.Arg)
	}
	c.record.add(invoked)
	response, err := c.send(ctx, m)
	c.reason = response.Text
	c.reply = response.Reply
	returned := sender.ReturnedEvent(invoked.Class, &response)
	if err != nil {
		returned = sender.FailedEvent(err)
	}
	returned.Op, returned.Client = invoked.Op, c.number
	c.record.add(returned)
	if m.Query && err == nil {
		q := fsm.Query{Canister: m.Canister, Method: m.Method, Arg: m.Arg, Caller: m.Caller}
		c.monitor.Observe(q, propertymonitor.ResultOf(&response))
	}
	if returned.Outcome == history.Refused {
		return 0, fmt.Errorf("%w: %w", ErrRefused, err)
	}
	return response.Status, err
}

func (c *remoteCaller) send(ctx context.Context, m workload.Message) (node.Response, error) {
	ctx = node.WithCaller(ctx, m.Caller)
	switch {
	case m.Query:
		return c.client.Query(ctx, m.Canister, m.Method, m.Arg)
	case m.Change == 0:
		return c.session.Update(ctx, m.Canister, m.Method, m.Arg)
	}
	change, err := m.Replicated(c.modules)
	if err != nil {
		return node.Response{}, &node.CallError{Outcome: node.OutcomeRefused, Reason: err.Error()}
	}
	return c.client.Change(sender.Unchecked(ctx), m.Canister, change)
}
