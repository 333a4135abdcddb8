package fsm

import (
	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/internal/ic/rejects"
)

// From Rules5 on, a canister whose call fails reads the Internet Computer's wording with ic0.msg_reject_msg. The
// results of clients' messages keep the state machine's own texts.

// worded returns the failure r of a call in the Internet Computer's wording. ok is false if r stays as it is: under
// older rules, and for a reply or a canister's own reject.
func (s *State) worded(r *Result, callee []byte, query bool) (_ rejects.Reject, ok bool) {
	ownReject := r.Status == StatusRejected && r.RejectCode == codeReject
	if s.Rules < rejectTextRules || r.Status == StatusReplied || ownReject {
		return rejects.Reject{}, false
	}
	call := rejects.Call{Canister: canister.PrincipalText(callee), Query: query}
	switch r.Status {
	case StatusTrapped:
		return call.Trap(r.Text), true
	case StatusRejected:
		return call.System(r.RejectCode, r.Text), true
	}
	return call.System(codeError, r.Text), true
}

// forCaller returns the result of a call of callee as the calling canister sees it.
func (s *State) forCaller(r Result, callee []byte) Result {
	if reject, ok := s.worded(&r, callee, false); ok {
		r.Status, r.RejectCode, r.Text = StatusRejected, reject.Code, reject.CallerText()
	}
	return r
}

// callsComposite reports whether the update from o names a composite query, and its sender reads the Internet
// Computer's wording for that: it is a canister or an agent. A client's message must be one of the current round.
func (t *turn) callsComposite(o origin, method string) bool {
	if t.round.next.Rules < rejectTextRules || !isComposite(&t.record, method) {
		return false
	}
	return o.Kind != fromClient || t.round.round.Messages[o.Ref.Position].request() != nil
}

// forManagementCaller is like forCaller, for a call of the management canister with the argument arg.
func (s *State) forManagementCaller(r Result, arg []byte) Result {
	if s.Rules < rejectTextRules || r.Status == StatusReplied {
		return r
	}
	if reject, ok := s.worded(&r, managedCanister(arg), false); ok {
		r.Status, r.RejectCode, r.Text = StatusRejected, reject.Code, reject.Text
	}
	return r
}

// managedCanister returns the principal that the argument of a management call names, or nil.
func managedCanister(arg []byte) []byte {
	args, err := candid.Args(arg)
	if err != nil || len(args) == 0 {
		return nil
	}
	for _, name := range []string{"target_canister", "canister_id"} {
		if principal, err := principalField(args[0], name); err == nil {
			return principal
		}
	}
	return nil
}

// forCompositeCaller is like forCaller, for a call that a composite query makes.
func (s *State) forCompositeCaller(o canister.Outcome, call *canister.Call) canister.Outcome {
	r, callee := resultOf(o, s.Round), call.Callee
	if len(callee) == 0 {
		callee = managedCanister(call.Arg)
	}
	if reject, ok := s.worded(&r, callee, true); ok {
		o.RejectCode, o.Text = reject.Code, reject.Text
	}
	return o
}
