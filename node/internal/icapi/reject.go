package icapi

import (
	"strings"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/ic/certificate"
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

// The error codes of rejects. The specification leaves them to the implementation. These match those of the Internet
// Computer, because the icp tool depends on them.
const (
	errorRejected      = "IC0406"
	errorTrapped       = "IC0503"
	errorInvalidModule = "IC0505"
	errorNoReply       = "IC0506"
	errorOutOfFuel     = "IC0522"
)

// systemErrors maps substrings of the state machine's own error texts to the Internet Computer's error and reject
// codes. The texts never change within a rule set. The first match wins.
var systemErrors = []struct {
	words, label string
	code         uint32
}{
	{"the canister has no ", "IC0536", codeCanisterError},
	{"there is no canister ", "IC0301", codeDestination},
	{" is not a controller", "IC0512", codeCanisterError},
	{": stop it first", "IC0510", codeCanisterError},
	{" is stopped", "IC0508", codeCanisterError},
	{" is stopping", "IC0509", codeCanisterError},
	{"Stop canister request timed out", "IC0206", 2},
	{" was started again", "IC0511", codeCanisterError},
	{" has no module", "IC0537", codeCanisterError},
	{"there is a canister ", "IC0514", codeCanisterError},
	{" upgrade option: ", "IC0504", codeCanisterError},
	{" responses, as many as the cluster allows", "IC0201", 2},
}

// systemReject converts an error text produced by the state machine to a reject. It takes the reject code and the error
// code from the first match in systemErrors. If nothing matches, it uses the given reject code and no error code.
func systemReject(code uint32, text string) *reject {
	for _, e := range systemErrors {
		if strings.Contains(text, e.words) {
			return &reject{e.code, text, e.label}
		}
	}
	return &reject{Code: code, Message: text}
}

// rejectOf converts a call's final result to a reject, or returns nil if it is a reply. management is set if the
// management canister produced it. Only the state machine's own texts are matched against systemErrors, never one that
// a canister chose.
func rejectOf(r *fsm.Result, management bool) *reject {
	switch r.Status {
	case fsm.StatusReplied:
		return nil
	case fsm.StatusRejected:
		if management {
			return systemReject(r.RejectCode, r.Text)
		}
		return &reject{r.RejectCode, r.Text, errorRejected}
	case fsm.StatusTrapped:
		return &reject{codeCanisterError, "the canister trapped: " + r.Text, errorTrapped}
	case fsm.StatusOutOfFuel:
		return &reject{codeCanisterError, r.Text, errorOutOfFuel}
	case fsm.StatusNoReply:
		return &reject{codeCanisterError, "the canister did not reply", errorNoReply}
	}
	return systemReject(codeCanisterError, r.Text)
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
	r := rejectOf(&s.Result, s.Management)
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
