package icapi

import (
	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/ic/certificate"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
	"github.com/lockstep-raft/lockstep/internal/ic/rejects"
)

// reject is a call's or query's failure as the interface reports it.
type reject struct {
	Code    uint32 `cbor:"reject_code"`
	Message string `cbor:"reject_message"`
	// Label is the error code, or empty.
	Label string `cbor:"error_code,omitzero"`
}

func (r *reject) Error() string { return r.Message }

// Reject codes.
const (
	codeFatal          = 1
	codeDestination    = 3
	codeCanisterReject = 4
	codeCanisterError  = 5
)

// The error codes of the rejects that this package words itself; package rejects has the others. The specification
// leaves them to the implementation. These match those of the Internet Computer, because the icp tool depends on them.
const (
	errorRejected      = "IC0406"
	errorNotController = "IC0512"
)

func newReject(r rejects.Reject) *reject { return &reject{r.Code, r.Text, r.ErrorCode} }

// callOf describes a replicated call of the canister with the given principal, or a management call that names it.
func callOf(principal []byte) rejects.Call {
	return rejects.Call{Canister: canister.PrincipalText(principal)}
}

// failing describes the request for the wording of its reject.
func (x *exchange) failing() rejects.Call {
	call := callOf(x.effective)
	call.Query = x.Content.Type == envelope.Query
	return call
}

// rejectOf converts a call's final result to a reject, or returns nil if it is a reply. management is set if the
// management canister produced it. The text of a canister's own reject stays as it is.
func rejectOf(r *fsm.Result, call rejects.Call, management bool) *reject {
	switch r.Status {
	case fsm.StatusReplied:
		return nil
	case fsm.StatusRejected:
		if management || r.RejectCode != codeCanisterReject {
			return newReject(call.System(r.RejectCode, r.Text))
		}
		return &reject{r.RejectCode, r.Text, errorRejected}
	case fsm.StatusTrapped:
		return newReject(call.Trap(r.Text))
	}
	return newReject(call.System(codeCanisterError, r.Text))
}

// statusTree returns the subtree of a request in the state tree.
func statusTree(s *fsm.RequestStatus) *certificate.Tree {
	status := func(name string, more certificate.Children) *certificate.Tree {
		more["status"] = certificate.Text(name)
		return certificate.Map(more)
	}
	switch {
	case s.Result.Status == fsm.StatusPending:
		return status("processing", certificate.Children{})
	case s.Dropped:
		return status("done", certificate.Children{})
	case s.Management && string(s.Request.Target) == cyclesLedger:
		return status("replied", certificate.Children{"reply": certificate.Leaf(ledgerReply(&s.Result))})
	}
	r := rejectOf(&s.Result, callOf(s.Request.Effective), s.Management)
	if r == nil {
		return status("replied", certificate.Children{"reply": certificate.Leaf(s.Result.Reply)})
	}
	fields := certificate.Children{
		"reject_code": certificate.Nat(uint64(r.Code)), "reject_message": certificate.Text(r.Message),
	}
	if r.Label != "" {
		fields["error_code"] = certificate.Text(r.Label)
	}
	return status("rejected", fields)
}
