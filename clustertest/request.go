package clustertest

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-raft/lockstep/clustertest/internal/outage"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/node"
)

// request is a call with its encoded argument.
type request struct {
	method  *method
	message fsm.Message
	// args are the test's own.
	args []any
}

// session is an open session with the sequence number of its latest message.
type session struct {
	id       fsm.SessionID
	sequence uint64
}

func (c *Client) prepare(name string, args []any) *request {
	c.exitIfEnded()
	p, name := c.run.programs.split(name)
	m, err := c.run.installedVersion(p).find(name)
	if err != nil {
		c.Fatal(err)
	}
	r := &request{method: m, message: fsm.Message{Kind: fsm.KindUpdate, Canister: p.Name, Method: m.name,
		Caller: c.principal()}, args: args}
	if r.message.Arg, err = m.encode(args); err == nil {
		err = r.message.Validate()
	}
	if err != nil {
		c.Fatalf("call %s: %v", m.sourceTitle(), err)
	}
	c.noteFirstCall(r.storedSpelling)

	if c.caller.IsProcess {
		c.caller.strike(m.sourceTitle(), outage.Direct)
	}
	return r
}

// encode returns the argument of a call. A Go package gets it as from a generated client.
func (m *method) encode(args []any) ([]byte, error) {
	if !m.takesJSON {
		return m.EncodeArgs(args)
	}
	arg, err := m.EncodeJSON(args)
	suffix := codec.ErrorValuesSuffix(fsm.DefaultLimits().SessionReplyBytes) + codec.ExactSuffix(0)
	return append(arg, suffix...), err
}

// storedSpelling returns the text by which a saved case knows the call. It is derived from Candid in all releases.
func (r *request) storedSpelling() string {
	if arg, err := r.method.EncodeArgs(r.args); err == nil {
		return r.method.format(arg)
	}
	return r.method.format(r.message.Arg)
}

// isMismatch reports whether the program has refused arguments that do not have its types. If they have, an
// unmarshaler has refused their values, which is the call's error.
func (r *request) isMismatch(result *fsm.Result) bool {
	if !r.method.takesJSON || result.Status != fsm.StatusRejected {
		return false
	}
	_, err := r.method.EncodeArgs(r.args)
	return err != nil || (codec.IsDecoderError(result.Text) && !r.method.HasProgramTypes(r.args))
}

func (c *Client) reply(r *request, result fsm.Result) Reply {
	if r.isMismatch(&result) {
		c.Fatalf("call %s: %s", r.method.sourceTitle(), result.Text)
	}
	c.run.countAnswer(r.method, &result)
	c.run.service.reached(c.caller.Name)

	return replyOf(r.method, &result, func(err error) { c.Fatal(err) })
}

// retry repeats an attempt until it has a result.
func (c *Client) retry(attempt func() (fsm.Result, error)) fsm.Result {
	for began := time.Now(); ; {
		result, err := attempt()
		if c.exitIfEnded(); err == nil {
			return result
		}
		if limit := c.run.callTimeout; limit > 0 && time.Since(began) > limit {
			c.Fatalf("no answer within %v: %v", limit, err)
		}
		c.run.setLastError(err)
		c.backOff()
	}
}

func (c *Client) backOff() {
	const least, spread = 50 * time.Millisecond, 100 * time.Millisecond
	c.mu.Lock()
	wait := least + time.Duration(c.fate.Int64N(int64(spread)))
	c.mu.Unlock()
	time.Sleep(wait)
	c.exitIfEnded()
}

// sendInSession sends m until it is answered. A session has one message under way, so concurrent calls use several.
func (c *Client) sendInSession(m fsm.Message) fsm.Result {
	s := c.takeSession()
	s.sequence++
	m.Session, m.Sequence = s.id, s.sequence
	result := c.retry(func() (fsm.Result, error) { return c.send(m) })
	if result.Status != fsm.StatusSessionExpired {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.sessions = append(c.sessions, s)
	}
	return result
}

func (c *Client) takeSession() *session {
	c.mu.Lock()
	if n := len(c.sessions); n > 0 {
		defer c.mu.Unlock()
		s := c.sessions[n-1]
		c.sessions = c.sessions[:n-1]
		return s
	}
	c.mu.Unlock()
	opened := c.retry(func() (fsm.Result, error) { return c.send(fsm.Message{Kind: fsm.KindOpenSession}) })
	if len(opened.Reply) != 8 {
		c.Fatalf("open a session: %s: %s", opened.Status, opened.Text)
	}
	s := &session{id: fsm.SessionID(binary.BigEndian.Uint64(opened.Reply))}
	c.run.journal.opened(s.id, c.label())
	return s
}

// sendOnce sends m without a session.
func (c *Client) sendOnce(m fsm.Message) (fsm.Result, error) {
	withdraw := c.run.journal.announce(&m, c.label())
	result, err := c.send(m)
	if errors.Is(err, ErrRefused) {
		withdraw()
	}
	return result, err
}

func (c *Client) send(m fsm.Message) (fsm.Result, error) {
	a, err := c.run.cluster.Send(c.route(), m)
	if err != nil && !errors.Is(err, ErrRefused) {
		err = fmt.Errorf("%w: %v", ErrUnknown, err)
	}
	return a.Result, err
}

func (c *Client) query(r *request, stale bool) (_ fsm.Result, err error) {
	q := fsm.Query{Canister: r.message.Canister, Method: r.message.Method, Arg: r.message.Arg, Caller: r.message.Caller}
	var a node.Answer
	if stale {
		a, err = c.run.cluster.Stale(c.route(), q)
	} else {
		a, err = c.run.cluster.Query(c.route(), q)
	}
	if err == nil {
		err = c.run.journal.queried(r, &a, c.label(), stale)
	}
	if err != nil && !errors.Is(err, ErrRefused) { // a query never has an effect
		err = fmt.Errorf("%w: %v", ErrRefused, err)
	}
	return a.Result, err
}
