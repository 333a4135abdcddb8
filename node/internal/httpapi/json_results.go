package httpapi

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/candidjson"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// The outcomes of a call in JSON. They extend those of wire.Failure, so that a client reads one field in any response.
const (
	outcomeOK      = "ok"
	outcomeError   = "error" // the method returned an error; its changes stay
	outcomePanic   = "panic" // the method panicked or ran out of fuel; its changes are undone
	outcomeRan     = "ran"   // the method ran, but its result is not available
	outcomeRefused = "refused"
	outcomeUnknown = "unknown"
)

// jsonAnswer is the response to a call in JSON on which the state machine has decided.
type jsonAnswer struct {
	code int // the HTTP status, which is 200 only for outcomeOK
	mark wire.CallMark

	Outcome string          `json:"outcome"`
	Result  json.RawMessage `json:"result,omitempty"`
	Error   *string         `json:"error,omitempty"` // a Go error's text may be empty
	Session uint64          `json:"session,omitempty"`
	// The other fields are those of wire.Response.
	Status fsm.Status `json:"status"`
	Round  uint64     `json:"round"`
	Index  uint64     `json:"index"`
	Root   string     `json:"root"`
}

func newJSONAnswer(a wire.Answer) jsonAnswer {
	return jsonAnswer{code: http.StatusOK, Outcome: outcomeOK, Status: a.Status, Round: uint64(a.Round), Index: a.Index,
		Root: hex.EncodeToString(a.Root[:])}
}

func (j *jsonAnswer) fail(code int, outcome, text string) {
	j.code = code
	j.Outcome = outcome
	j.Error = &text
}

// goResult is the state machine's answer to a call in JSON.
type goResult struct {
	wire.Answer
	canister string
	call     goCall
	invalid  error      // why there is no call, and invalidCall was proposed
	current  *goProgram // the interface after the answer, or nil
}

// json converts the result.
func (r *goResult) json() jsonAnswer {
	j := newJSONAnswer(r.Answer)
	j.mark = r.Mark(r.canister)
	ran := j.mark != wire.NotCalled

	switch {
	case r.Status == fsm.StatusReplied || r.Status == fsm.StatusNoReply:
		r.convertReply(&j)
	case r.Status == fsm.StatusTrapped || r.Status == fsm.StatusOutOfFuel:
		j.fail(http.StatusInternalServerError, outcomePanic, strings.TrimPrefix(r.Text, "canister trapped: "))
	case r.Status == fsm.StatusSessionExpired || r.Status == fsm.StatusStale:
		j.fail(http.StatusGone, outcomeUnknown, r.Text+"; the call did not run now, but an earlier attempt may have")
	case r.invalid != nil:
		code, _ := explain(r.invalid)
		j.fail(code, outcomeRefused, r.invalid.Error())
	case ran && r.call.isProperty():
		j.fail(http.StatusUnprocessableEntity, outcomeError, r.Text)
	case ran: // the program could not decode an argument, for example with UnmarshalText
		j.fail(http.StatusBadRequest, outcomeRefused, r.Text)
	case strings.Contains(r.Text, invalidCall):
		j.fail(http.StatusConflict, outcomeRefused, "an invalid call has used this sequence number: use the next one")
	default:
		j.fail(http.StatusConflict, outcomeRefused, r.Text)
	}
	return j
}

// convertReply sets the outcome and the result of a method that has returned.
func (r *goResult) convertReply(j *jsonAnswer) {
	lost := fmt.Sprintf("the call ran in round %d, but ", r.Round)
	if r.Status == fsm.StatusReplied && r.Text != "" {
		j.fail(http.StatusGone, outcomeRan, lost+"its result was too long to keep (limit SessionReplyBytes)")
		return
	}
	types, complete := r.replyTypes()
	text, err := candidjson.Decode(r.Reply, types)
	if err != nil {
		j.fail(http.StatusGone, outcomeRan, lost+"its result cannot be written as JSON")
		return
	}

	// Only a method with an error result replies with a variant, whose cases are Ok and Err.
	if len(types) == 1 && types[0].Resolved().Kind == candid.Variant {
		var message string
		if quoted, failed := strings.CutPrefix(text, `{"Err":`); failed {
			_ = json.Unmarshal([]byte(strings.TrimSuffix(quoted, "}")), &message) // Decode has written a string
			j.fail(http.StatusUnprocessableEntity, outcomeError, message)
			return
		}
		if value, succeeded := strings.CutPrefix(text, `{"Ok":`); succeeded {
			text = strings.TrimSuffix(value, "}")
		}
	}
	if len(types) == 0 {
		text = "null" // as for a method whose only result is a nil error
	}

	j.Result = json.RawMessage(text)
	if !complete {
		j.fail(http.StatusGone, outcomeRan, lost+"the program has changed since: the result has numbers for the "+
			"fields that it no longer has")
	}
}

// replyTypes returns the types of the reply. complete is false if some of their fields have no names.
func (r *goResult) replyTypes() (types []*candid.Type, complete bool) {
	if p := r.call.program; p != nil && p == r.current && !r.Duplicate {
		return p.Methods[r.call.method].Results, true
	}

	// The reply may come from another version of the program, or from another method that had this sequence number.
	// Reading it with the wrong types would silently drop fields.
	names := map[uint32]string{}
	for _, name := range []string{"Ok", "Err", "time.sec", "time.nsec", "time.Duration"} {
		names[candid.Hash(name)] = name
	}
	for _, p := range []*goProgram{r.call.program, r.current} {
		if p != nil {
			maps.Copy(names, p.Names())
		}
	}
	types, complete, _ = candidjson.TypesOf(r.Reply, names) // Decode reports an invalid reply
	return types, complete
}
