package fsm

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// Ref identifies a message by round and position. Await takes the Ref of a pending message.
type Ref struct {
	_ struct{} `cbor:",toarray"`

	Round    RoundNumber `json:"round"`
	Position uint64      `json:"position"`
}

// String returns a text such as "message 2 of round 7".
func (r Ref) String() string { return fmt.Sprintf("message %d of round %d", r.Position, r.Round) }

// contextID and callID number the call contexts and the calls of one canister, from 1. A number is never reused, even
// after a reinstall.
type (
	contextID uint64
	callID    uint64
)

// origin identifies the sender of a message or call, which receives the answer.
type origin struct {
	_ struct{} `cbor:",toarray"`

	Kind originKind
	// Caller is what the canister sees as its caller.
	Caller []byte
	// Ref and Session are set for a client's message.
	Ref     Ref
	Session SessionID
	// Canister and Call identify a call from a canister, which may be the callee itself. For a client's message, Call
	// is pageCall if a web page sent it, and otherwise 0.
	Canister CanisterID
	Call     callID
	// Deadline is the round time until which the caller waits for an answer; 0 means forever.
	Deadline int64
	// Cycles is the amount attached to the call that the callee has not accepted yet. It is refunded with the answer.
	Cycles Cycles `cbor:"-"`
}

// originKind is the kind of a sender. Its values are part of the replicated state and must not change.
type originKind uint8

const (
	fromClient   originKind = 1
	fromCanister originKind = 2
	// fromTask is the global timer or the heartbeat: no caller waits for an answer.
	fromTask originKind = 3
)

// callContext tracks a message or call that a canister is still handling. It stays open while any call that the
// canister made to handle it awaits a response. A callContext that is in the state is immutable: to change it, copy it
// with callState.context.
type callContext struct {
	_ struct{} `cbor:",toarray"`

	ID     contextID
	Origin origin
	// Answered is set by the first reply or reject, and from the start if there is no caller.
	Answered bool
	// Outstanding is the number of calls made in this context that have no response yet. A context is stored in the
	// state only while this is positive.
	Outstanding uint64
	// Fuel is the total fuel used by the context's executions.
	Fuel uint64

	hash pagetrie.Hash
}

// callback is the encoded form of a canister.Callback.
type callback struct {
	_ struct{} `cbor:",toarray"`

	Func, Env uint64
}

func (c callback) value() canister.Callback   { return canister.Callback{Func: c.Func, Env: c.Env} }
func callbackOf(c canister.Callback) callback { return callback{Func: c.Func, Env: c.Env} }
func cleanupOf(c *canister.Callback) (out []callback) {
	if c != nil {
		out = append(out, callbackOf(*c))
	}
	return out
}

// outCall is a call made by a canister whose response has not been delivered yet.
type outCall struct {
	_ struct{} `cbor:",toarray"`

	ID                callID
	Context           contextID
	OnReply, OnReject callback
	// OnCleanup holds the cleanup callback, if the call has one. It has at most one element.
	OnCleanup []callback
	// Deadline is the round time at which the call times out, or 0 for none.
	Deadline int64

	hash pagetrie.Hash
}

// queued is one item of a canister's input queue: a call of another canister, or the response to a call of its own.
type queued struct {
	_ struct{} `cbor:",toarray"`

	Response bool
	// Origin and Method are set for a call. For a response that refunds cycles, Origin holds only the refund and the
	// original call's deadline.
	Origin origin
	Method string
	// Data is the call's argument or the reply.
	Data []byte
	// Call, Code and Text are set for a response. Code is 0 for a reply.
	Call callID
	Code uint32
	Text string

	hash pagetrie.Hash
}

// The reject codes of the Internet Computer.
const (
	codeFatal       = 1
	codeTransient   = 2
	codeDestination = 3
	codeReject      = 4
	codeError       = 5
	codeUnknown     = 6
)

// bytes returns the size charged against Limits.CallBytes.
func (q *queued) bytes() uint64 { return uint64(len(q.Data) + len(q.Text) + len(q.Method)) }

// expired reports whether q is a call whose deadline has come at the given time. Its caller then gets a timeout from
// expire, so the call needs no response.
func (q *queued) expired(time int64) bool {
	return !q.Response && q.Origin.Deadline != 0 && q.Origin.Deadline <= time
}

func rejection(call callID, code uint32, text string) *queued {
	return &queued{Response: true, Call: call, Code: code, Text: text}
}

// callState holds a canister's inter-canister call state. It is immutable once part of a record.
type callState struct {
	NextContext contextID
	NextCall    callID
	Contexts    []*callContext // ascending by ID
	Calls       []*outCall     // ascending by ID
	Queue       []*queued      // oldest first
	// Stops are the pending stop requests, oldest first.
	Stops []origin

	queueBytes uint64
	requests   uint64 // number of items in Queue that are calls, not responses
}

func newCallState() callState { return callState{NextContext: 1, NextCall: 1} }

// clone returns a copy of t with its own slices, which can be modified without affecting earlier states.
func (t callState) clone() callState {
	t.Contexts, t.Calls, t.Queue, t.Stops = slices.Clone(t.Contexts), slices.Clone(t.Calls), slices.Clone(t.Queue), slices.Clone(t.Stops)
	return t
}

func (t *callState) push(q *queued) {
	q.hash = hashValue("lockstep/queued/1", q)
	t.Queue = append(t.Queue, q)
	t.count(q)
}

func (t *callState) count(q *queued) {
	t.queueBytes += q.bytes()
	if !q.Response {
		t.requests++
	}
}

func (t *callState) pop() *queued {
	q := t.Queue[0]
	t.Queue[0] = nil
	t.Queue = t.Queue[1:]
	t.queueBytes -= q.bytes()
	if !q.Response {
		t.requests--
	}
	return q
}

func (t *callState) addCall(c *outCall) {
	c.hash = hashValue("lockstep/call/2", c)
	t.Calls = append(t.Calls, c)
}

// dueCall reports whether any outstanding call has reached its deadline at the given time.
func (t *callState) dueCall(time int64) bool {
	deadline := t.nextDeadline()
	return deadline != 0 && deadline <= time
}

// nextDeadline returns the earliest call deadline, or 0 if there is none.
func (t *callState) nextDeadline() int64 {
	next := int64(0)
	for _, c := range t.Calls {
		if c.Deadline != 0 && (next == 0 || c.Deadline < next) {
			next = c.Deadline
		}
	}
	return next
}

const textTimedOut = "no response came within the time that the caller gave; whether the call was carried out is not known"

// expire queues a timeout response for each call past its deadline, unless a response is already queued. A later
// response from the callee is dropped.
func (t *callState) expire(time int64) {
	for i, c := range t.Calls {
		if c.Deadline == 0 || c.Deadline > time {
			continue
		}
		late := *c
		late.Deadline = 0
		late.hash = hashValue("lockstep/call/2", &late)
		t.Calls[i] = &late
		if !slices.ContainsFunc(t.Queue, func(q *queued) bool { return q.Response && q.Call == c.ID }) {
			t.push(rejection(c.ID, codeUnknown, textTimedOut))
		}
	}
}

// takeCall removes and returns a call, or returns nil if there is no such call.
func (t *callState) takeCall(id callID) *outCall {
	i, found := slices.BinarySearchFunc(t.Calls, id, func(c *outCall, id callID) int { return cmp.Compare(c.ID, id) })
	if !found {
		return nil
	}
	c := t.Calls[i]
	t.Calls = slices.Delete(t.Calls, i, i+1)
	return c
}

// context returns a modifiable copy of an open context, which must exist.
func (t *callState) context(id contextID) *callContext {
	i, found := t.searchContext(id)
	if !found {
		panic(fmt.Sprintf("fsm: call context %d is not in the table", id))
	}
	c := *t.Contexts[i]
	return &c
}

// keepContext inserts or replaces a context.
func (t *callState) keepContext(c *callContext) {
	c.hash = hashValue("lockstep/context/1", c)
	i, found := t.searchContext(c.ID)
	if found {
		t.Contexts[i] = c
		return
	}
	t.Contexts = slices.Insert(t.Contexts, i, c)
}

// dropContext removes a context if it is present.
func (t *callState) dropContext(id contextID) {
	if i, found := t.searchContext(id); found {
		t.Contexts = slices.Delete(t.Contexts, i, i+1)
	}
}

func (t *callState) searchContext(id contextID) (int, bool) {
	return slices.BinarySearchFunc(t.Contexts, id, func(c *callContext, id contextID) int { return cmp.Compare(c.ID, id) })
}
