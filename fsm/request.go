package fsm

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
)

// RequestID is the hash that identifies a call over the Internet Computer's HTTP interface.
type RequestID [32]byte

// Request identifies an update so that it runs at most once without a session. The state remembers the request's ID and
// result until the request expires, and refuses an expired request. requestClock has the argument for wrong clocks.
type Request struct {
	_ struct{} `cbor:",toarray"`

	ID RequestID
	// Expiry is the time after which the request does not run; see StateInfo.AgentTime. ID must determine it.
	Expiry int64
	// Target is the principal of the canister that the sender called. Unless the message is for the management
	// canister, it must match the message's canister. Effective is the effective canister ID from the request's URL.
	// Both are kept to decide who may read the result.
	Target, Effective []byte
}

// Limits of the request table.
const (
	// MaxRequests bounds the remembered requests. A full table refuses new ones.
	MaxRequests = 1 << 18
	// MaxRequestLifetime bounds how far a request's expiry may lie ahead: five minutes, and one for clock drift.
	MaxRequestLifetime = 6 * time.Minute
	// RequestRetention is the least time for which a request is remembered after its answer.
	RequestRetention = 5 * time.Minute
	// MaxRequestResultBytes bounds the total size of the stored results that are longer than shortResultBytes. Beyond
	// it, the results closest to expiry are dropped; the table then records only that their requests have run.
	MaxRequestResultBytes = 64 << 20
	shortResultBytes      = 128
)

// TextRequestsFull is the Result.Text of a request that is refused because the table holds MaxRequests entries.
const TextRequestsFull = "the cluster remembers as many request IDs as it can: try again when some have expired"

// textForgottenExpiry is the Result.Text of a request that is refused because it may have run and been forgotten.
const textForgottenExpiry = "the request may have run before: the replicas' clocks have gone back, and the cluster " +
	"has forgotten requests with this expiry; see cluster status"

// expiriesPerRound limits the work of expiring requests: a round removes at most this many, plus one for each of its
// messages.
const expiriesPerRound = 1024

func (m *Message) request() *Request {
	if m.Extra == nil {
		return nil
	}
	return m.Extra.Request
}

func (m *Message) fromPage() bool { return m.Extra != nil && m.Extra.FromPage }

func (m *Message) validateRequest() error {
	switch r := m.request(); {
	case m.fromPage() && (m.Kind != KindUpdate || m.Canister == ManagementCanister):
		return errors.New("a web page can only call the methods of ordinary canisters")
	case r != nil && (m.Kind != KindUpdate || m.Session != 0):
		return errors.New("only an update without a session can have a request ID")
	case r != nil && max(len(r.Target), len(r.Effective)) > MaxCallerBytes:
		return fmt.Errorf("a principal of the request is longer than %d bytes", MaxCallerBytes)
	}
	return nil
}

// admitRequest checks message i against the request table, and reports whether it should run. If not, it sets the
// message's result, or records in w.copies that it duplicates an earlier message of this round.
func (w *roundWork) admitRequest(i int) bool {
	msg := &w.round.Messages[i]
	r, table := msg.request(), &w.next.requests
	if earlier, found := w.requests[r.ID]; found {
		w.copies = append(w.copies, duplicate{i, earlier})
		return false
	}
	now := w.next.agentTime()
	_, forgotten := w.next.clock.forgottenIn(r.Expiry, r.Expiry)
	switch known := table.get(r.ID); {
	case known != nil:
		w.results[i] = known.Result
		if known.Dropped {
			w.results[i] = w.refusal("the request ran in round %d; its result is no longer kept", known.Result.Round)
		}
	case r.Expiry < now || r.Expiry-now > int64(MaxRequestLifetime):
		w.refuse(i, fmt.Sprintf("the request expires at %d, which is not within %v after the round's time, %d",
			r.Expiry, MaxRequestLifetime, now))
	case forgotten:
		w.refuse(i, textForgottenExpiry)
	case table.count+len(w.requests) >= MaxRequests:
		w.refuse(i, TextRequestsFull)
	default:
		if w.requests == nil {
			w.requests = make(map[RequestID]int, len(w.round.Messages))
		}
		w.requests[r.ID] = i
		return w.reachesTarget(i)
	}
	return false
}

// reachesTarget reports whether the canister that message i names still has the principal in Request.Target, and
// refuses the message if not. The name may have been given to another canister since the leader looked it up.
func (w *roundWork) reachesTarget(i int) bool {
	msg := &w.round.Messages[i]
	target := msg.request().Target
	id, valid := canister.CanisterOf(target)
	if msg.Canister == ManagementCanister || valid && w.machine.names[msg.Canister] == CanisterID(id) {
		return true
	}
	w.refuse(i, "there is no canister "+canister.PrincipalText(target))
	return false
}

// expireRequests removes answered requests whose retention time (RequestStatus.Until) has passed, up to the limit that
// expiriesPerRound describes.
func (w *roundWork) expireRequests() {
	index := w.machine.requests
	var expiries []int64
	for range expiriesPerRound + len(w.round.Messages) {
		if len(index.answered) == 0 || index.answered[0].until >= w.next.retentionTime() {
			break
		}
		first := index.answered.pop()
		// Both heaps have the same order, so it can only be first in long.
		if len(index.long) > 0 && index.long[0] == first {
			index.long.pop()
		}
		if w.next.Rules >= agentClockRules {
			expiries = append(expiries, w.next.requests.record(first.id).expiry)
		}
		w.next.requests.remove(first.id)
	}
	w.next.clock.forget(expiries, w.next.agentTime())
}

// keepRequests stores the results of the requests that began or were answered in this round. The table does not depend
// on the order in which they are stored. If the results then exceed MaxRequestResultBytes, it drops the reply and text
// of long results until they fit.
func (w *roundWork) keepRequests() {
	index, table := w.machine.requests, &w.next.requests
	keep := func(r RequestStatus, result Result) {
		r.Result = result
		if result.Status != StatusPending {
			now := w.next.retentionTime()
			r.Until = max(r.Request.Expiry+(now-w.next.agentTime()), now+int64(RequestRetention))
		}
		table.put(&r)
		index.add(table, table.record(r.Request.ID))
	}
	for _, i := range w.requests {
		msg := &w.round.Messages[i]
		keep(RequestStatus{Request: *msg.request(), Sender: callerOf(msg.Caller), FromPage: msg.fromPage(),
			Management: msg.Canister == ManagementCanister}, w.results[i])
		table.total++
	}
	for _, c := range w.completed {
		if id, found := index.pending[c.Ref]; found {
			delete(index.pending, c.Ref)
			keep(*table.get(id), c.Result)
		}
	}
	for table.longBytes > MaxRequestResultBytes {
		r := *table.get(index.long.pop().id)
		r.Result.Reply, r.Result.Text, r.Dropped = nil, "", true
		table.put(&r)
	}
}

// pageCall is the value of origin.Call that marks a client's message as sent by a web page.
const pageCall callID = 1

// withoutAnonymous returns controllers without the anonymous principal, for executions that a web page has requested.
// On a developer's machine the anonymous principal is usually a controller, and any web page can call as anonymous.
func withoutAnonymous(controllers [][]byte) [][]byte {
	return slices.DeleteFunc(slices.Clone(controllers), func(p []byte) bool { return slices.Equal(p, callerOf(nil)) })
}
