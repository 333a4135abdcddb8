package fsm

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// This file tracks pending HTTP outcalls. The state machine does no network I/O itself: a call of http_request waits in
// the state until a leader proposes its result (KindOutcall), or until its deadline.

// Limits on a cluster's pending HTTP outcalls: their number, the total size of their arguments, and their duration.
const (
	maxOutcalls     = 500
	maxOutcallBytes = 32 << 20
	// OutcallTimeout is how long an outcall may wait for a result before it is rejected, measured by the rounds' times.
	OutcallTimeout = time.Minute
)

// pendingOutcall is an immutable call of http_request that has no result yet.
type pendingOutcall struct {
	_ struct{} `cbor:",toarray"`

	Origin   origin
	Deadline int64
	// Arg is the call's argument, in Candid.
	Arg []byte
	// Claimed is set once a leader has reserved the right to send the request, so that no later leader sends it again.
	// See CallKey.ClaimMessage.
	Claimed bool

	request *HTTPRequest // decoded from Arg
	hash    pagetrie.Hash
}

func (p *pendingOutcall) key() CallKey { return CallKey{p.Origin.Canister, uint64(p.Origin.Call)} }

func (p *pendingOutcall) seal() *pendingOutcall {
	p.hash = hashValue("lockstep/outcall/1", p)
	return p
}

// outcallTable is the part of the state that holds the pending outcalls, oldest first. The slice is immutable.
type outcallTable []*pendingOutcall

func (t *outcallTable) hash() pagetrie.Hash {
	return hashItems("lockstep/outcalls/1", *t, func(p *pendingOutcall) pagetrie.Hash { return p.hash })
}

func (t *outcallTable) stored() any     { return *t }
func (t *outcallTable) summary() string { return fmt.Sprintf("%d pending", len(*t)) }

func (t *outcallTable) load(encoded []byte) error {
	if err := decMode.Unmarshal(encoded, t); err != nil {
		return err
	}
	for i, p := range *t {
		if p == nil || p.Origin.Kind != fromCanister {
			return fmt.Errorf("outcall %d is not a canister's", i)
		}
		args, err := candid.Args(p.Arg)
		if err == nil {
			p.request, err = parseHTTPRequest(append(args, candid.Raw{})[0])
		}
		if err != nil {
			return fmt.Errorf("outcall %d: %w", i, err)
		}
		p.seal()
	}
	return nil
}

func (t *outcallTable) waiting() (all []origin) {
	for _, p := range *t {
		all = append(all, p.Origin)
	}
	return all
}

// deadline returns the earliest deadline, or 0 if no outcall is pending.
func (t outcallTable) deadline() int64 {
	if len(t) == 0 {
		return 0
	}
	return t[0].Deadline
}

// httpRequest implements the management canister's http_request. It adds the call to the pending outcalls, to be
// answered in a later round.
func (q *request) httpRequest() (Result, error) {
	h, err := parseHTTPRequest(q.arg)
	switch {
	case q.from.Kind != fromCanister:
		return q.refuse(errCanistersOnly), nil
	case err != nil:
		return q.refuse(err), nil
	case h.transforms && !bytes.Equal(h.owner, q.from.Caller):
		return q.refuse(errors.New("the transform must be a method of the calling canister")), nil
	case q.step != nil:
		return q.step.outcall(q, h)
	}
	p := &pendingOutcall{Origin: q.from, Deadline: q.next.Time + int64(OutcallTimeout), Arg: q.data, request: h}
	size := len(p.Arg)
	for _, other := range q.next.outcalls {
		size += len(other.Arg)
	}
	if n := len(q.next.outcalls); n >= maxOutcalls || size > maxOutcallBytes {
		return rejected(codeTransient, "http_request: %d outcalls are pending, and the cluster allows %d with %d MiB "+
			"in all: try again later", n, maxOutcalls, maxOutcallBytes>>20), nil
	}
	q.next.outcalls = append(slices.Clip(q.next.outcalls), p.seal())
	return q.later(), nil
}

// outcallMessage is the argument of a message of KindOutcall.
type outcallMessage struct {
	_ struct{} `cbor:",toarray"`

	Canister CanisterID
	Call     uint64
	// Claim is set if the message only reserves the outcall for the leader (see ClaimMessage), and carries no result.
	Claim bool
	// Code is 0 for a reply.
	Code  uint32
	Text  string
	Reply []byte
}

func (o outcallMessage) message() Message {
	arg, err := encMode.Marshal(o)
	if err != nil {
		panic(fmt.Sprintf("fsm: encode the result of an outcall: %v", err))
	}
	return Message{Kind: KindOutcall, Arg: arg}
}

// ClaimMessage returns the message with which a leader reserves the right to send an outcall's request. Only the first
// such message gets StatusReplied, so the request is sent at most once.
func (k CallKey) ClaimMessage() Message {
	return outcallMessage{Canister: k.From, Call: k.Number, Claim: true}.message()
}

// ResultMessage returns the message with which a leader ends an outcall. Later results of that call are refused.
func (k CallKey) ResultMessage(r OutcallResult) Message {
	return outcallMessage{Canister: k.From, Call: k.Number, Code: r.Code, Text: r.Text, Reply: r.Reply}.message()
}

// outcall applies message i of the round, a KindOutcall: it marks a pending outcall as claimed, or delivers its result
// to the calling canister.
func (w *roundWork) outcall(i int) {
	var m outcallMessage
	err := decMode.Unmarshal(w.round.Messages[i].Arg, &m)
	table := w.next.outcalls
	at := slices.IndexFunc(table, func(p *pendingOutcall) bool { return p.key() == CallKey{m.Canister, m.Call} })
	switch {
	case err != nil || m.Code > codeUnknown:
		w.refuse(i, "the result of an outcall cannot be read")
		return
	case at < 0 || m.Claim && table[at].Claimed:
		w.refuse(i, fmt.Sprintf("outcall %d of canister %d has ended or is claimed", m.Call, m.Canister))
		return
	}
	w.results[i] = Result{Status: StatusReplied, Round: w.next.Round}
	if m.Claim {
		claimed := *table[at]
		claimed.Claimed = true
		w.next.outcalls = slices.Concat(table[:at], outcallTable{claimed.seal()}, table[at+1:])
		return
	}
	w.next.outcalls = slices.Concat(table[:at], table[at+1:])
	w.answer(table[at].Origin, OutcallResult{Code: m.Code, Text: m.Text, Reply: m.Reply}.result())
}

// expireOutcalls rejects the pending outcalls whose deadline is at or before time. why is the text of the reject.
func (w *roundWork) expireOutcalls(time int64, why string) {
	for len(w.next.outcalls) > 0 && w.next.outcalls.deadline() <= time {
		from := w.next.outcalls[0].Origin
		w.next.outcalls = slices.Clone(w.next.outcalls[1:])
		w.answer(from, rejected(codeTransient, "http_request: %s", why))
	}
}

// Outcall is a pending call of http_request.
type Outcall struct {
	Key CallKey
	// Request must not be changed.
	Request *HTTPRequest
	// Claimed reports whether a leader has reserved the right to send the request; see CallKey.ClaimMessage.
	Claimed bool
}

// Outcalls returns at most limit pending outcalls of the newest published state, oldest first. It returns nil once the
// machine has stopped.
func (m *Machine) Outcalls(limit int) (all []Outcall) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.stopped != nil || m.current == nil {
		return nil
	}
	table := m.current.state.outcalls
	for _, p := range table[:min(limit, len(table))] {
		all = append(all, Outcall{p.key(), p.request, p.Claimed})
	}
	return all
}
