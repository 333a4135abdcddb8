package fsm

import (
	"cmp"
	"errors"

	"github.com/lockstep-raft/lockstep/internal/text/frozen"
)

// codedError is a failure of a management method for which the Internet Computer has a reject code other than that of
// an invalid argument, or a text that tools match. Both apply from Rules5 on.
type codedError struct {
	error
	code uint32
	text string // "" keeps the text of the error
}

// withCode returns err with a reject code, or nil if err is nil.
func withCode(code uint32, err error) error {
	if err == nil {
		return nil
	}
	return &codedError{error: err, code: code}
}

// reworded returns err with a reject code and the Internet Computer's text.
func reworded(err error, code uint32, format string, args ...any) error {
	return &codedError{err, code, frozen.Sprintf(format, args...)}
}

// bad returns the reject for a call that fails with err. Before Rules5 its code is 5 (CANISTER_ERROR). From then on it
// is 4 (CANISTER_REJECT), unless err is a codedError.
func (q *request) bad(err error) Result {
	r := rejected(codeError, "%s: %v", q.method, err)
	if q.rules < managementCodeRules {
		return r
	}
	r.RejectCode = codeReject
	if coded, ok := errors.AsType[*codedError](err); ok {
		r.RejectCode, r.Text = coded.code, cmp.Or(coded.text, r.Text)
	}
	return r
}

// noSuchMethod is the reason for a method that the Internet Computer does not have either.
const noSuchMethod = "there is no such method"

// absent returns the reject for a call of a method that the management canister does not have under the given rules.
func absent(from origin, method string, rules Rules) Result {
	code, why := uint32(codeDestination), whyAbsent(method, rules)
	switch {
	case rules >= managementCodeRules && method == logsMethod:
		return rejected(codeReject, "%s can be called only as a query", method)
	case rules >= managementCodeRules && why == noSuchMethod && from.Kind == fromCanister:
		return rejected(codeError, "IC0536: Management canister has no method '%s'", method)
	case rules >= managementCodeRules && why == noSuchMethod:
		return rejected(codeError, "Management canister has no method '%s'", method)
	case rules >= rejectCodeRules:
		code = codeReject
	}
	return rejected(code, "the management canister of this cluster has no method %q: %s", method, why)
}
