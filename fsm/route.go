package fsm

import (
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/internal/text/frozen"
)

// route delivers the calls and responses that the round's executions have sent to their recipients' queues. It takes
// the senders in the order that senders returns, and each sender's items in the order sent. It runs calls to the
// management canister instead of queueing them, one at a time.
func (w *roundWork) route() error {
	// Delivery can fill outboxes again, with rejects and with the management canister's answers.
	for senders := w.senders(); len(senders) > 0; senders = w.senders() {
		if !w.weighed {
			w.weigh()
		}
		for _, t := range senders {
			outbox := t.outbox
			t.outbox = nil
			for _, e := range outbox {
				if err := w.deliver(e); err != nil {
					return fmt.Errorf("round %d: %w", w.next.Round, err)
				}
			}
		}
	}
	return nil
}

// senders returns the turns whose outbox is not empty: first those of deleted canisters, then the others by canister
// ID.
func (w *roundWork) senders() (out []*turn) {
	turns := slices.Clone(w.left)
	for _, id := range w.ids() {
		turns = append(turns, w.turns[id])
	}
	for _, t := range turns {
		if len(t.outbox) > 0 {
			out = append(out, t)
		}
	}
	return out
}

// weigh adds the sizes of all canisters' input queues to w.queueBytes, for the check against Limits.CallBytes.
func (w *roundWork) weigh() {
	w.weighed = true
	for _, c := range w.next.canisters {
		if t := w.turns[c.ID]; t != nil {
			c = &t.record
		}
		w.queueBytes += c.queueBytes
	}
}

// deliver handles one item of an outbox. A call that cannot be queued is answered with a reject.
func (w *roundWork) deliver(e envelope) error {
	if e.item.Response {
		w.deliverResponse(e.to, e.item)
		return nil
	}
	if len(e.callee) == 0 { // the management canister's principal is empty
		return w.manage(e.item.Origin, e.item.Method, e.item.Data)
	}
	if w.isDeposit(e) {
		w.deposit(e.item.Origin)
		return nil
	}
	if code, reason := w.deliverCall(e); code != 0 {
		w.answer(e.item.Origin, w.next.forCaller(rejected(code, "%s", reason), e.callee))
	}
	return nil
}

// deliverCall appends a call to its callee's queue, or returns a reject code and reason.
func (w *roundWork) deliverCall(e envelope) (code uint32, reason string) {
	id, isCanister := canister.CanisterOf(e.callee)
	if !isCanister || w.next.canister(CanisterID(id)) == nil {
		return codeDestination, fmt.Sprintf("there is no canister %s", canister.PrincipalText(e.callee))
	}

	limits, callee := &w.next.Limits, w.turn(CanisterID(id))
	argBytes := max(limits.ArgBytes, w.next.sizes.under(limits.ArgBytes).Call)
	switch {
	case uint64(len(e.item.Data)) > argBytes:
		return codeFatal, fmt.Sprintf("argument is %d bytes long, the cluster allows %d", len(e.item.Data), argBytes)
	case callee.record.requests >= limits.QueueMessages:
		return codeTransient, frozen.Sprintf("%d calls wait at canister %q, as many as the cluster allows", callee.record.requests, callee.record.Name)
	case w.queueBytes+e.item.bytes() > limits.CallBytes:
		return codeTransient, fmt.Sprintf("%d bytes wait in the cluster's queues, the call of %d bytes would be more than it allows", w.queueBytes, e.item.bytes())
	}

	w.queueBytes += e.item.bytes()
	callee.record.push(e.item)
	return 0, ""
}

// deliverResponse appends a response to the calling canister's queue. If the queues are full, it appends a reject
// instead. If the canister was deleted, it drops the response and burns the refund.
func (w *roundWork) deliverResponse(to CanisterID, response *queued) {
	if w.next.canister(to) == nil {
		w.next.supply.burn(response.Origin.Cycles)
		return
	}

	// Calls may fill only half of this space, so a queue full of calls still has room for responses.
	if w.queueBytes+response.bytes() > 2*w.next.Limits.CallBytes {
		response = rejection(response.Call, codeFatal, "the cluster's queues had no place for the response").refunding(response.Origin)
	}
	w.queueBytes += response.bytes()
	w.turn(to).record.push(response)
}
