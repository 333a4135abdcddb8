package httpapi

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/fsm"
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

	Outcome string          `json:"outcome,omitempty"`
	Result  json.RawMessage `json:"result,omitempty"`
	Error   *string         `json:"error,omitempty"` // a Go error's text may be empty
	ErrorIs []string        `json:"error_is,omitempty"`
	ErrorAs json.RawMessage `json:"error_as,omitempty"`
	Session uint64          `json:"session,omitempty"`
	Token   string          `json:"token,omitempty"` // of a watch's answer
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

// size returns the bytes of the result or the error.
func (j *jsonAnswer) size() int {
	if j.Error != nil {
		return len(*j.Error)
	}
	return len(j.Result)
}

// lose reports that the method has returned, and why there is no result.
func (j *jsonAnswer) lose(why string) {
	j.fail(http.StatusGone, outcomeRan, fmt.Sprintf("the call ran in round %d, but %s", j.Round, why))
}

// write sends the response. The result does not pass through an encoder, which would hold a copy of it, and might
// change its bytes. Write errors are ignored: the client may have disconnected.
func (j *jsonAnswer) write(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(j.code)
	buffer := j.appendHead(make([]byte, 0, usualFieldBytes))
	_, _ = w.Write(buffer)
	writeSteadily(w, j.Result)
	_, _ = w.Write(j.appendTail(buffer[:0]))
}

// usualFieldBytes holds the body of a call that has succeeded, without its result.
const usualFieldBytes = 192

// appendHead appends the part of the body before the result.
func (j *jsonAnswer) appendHead(b []byte) []byte {
	b = append(append(append(b, `{"outcome":"`...), j.Outcome...), '"')
	if j.Result != nil {
		b = append(b, `,"result":`...)
	}
	return b
}

// appendTail appends the part of the body after the result.
func (j *jsonAnswer) appendTail(b []byte) []byte {
	if j.Status != fsm.StatusReplied || j.Error != nil || j.ErrorIs != nil || j.Session != 0 {
		rest := *j
		rest.Outcome = ""
		rest.Result = nil
		text, _ := json.Marshal(rest) // strings and numbers always marshal
		return append(append(append(b, ','), text[1:]...), '\n')
	}

	// Reflection would take a thirtieth of a small query's time.
	if j.Token != "" {
		b = append(append(append(b, `,"token":"`...), j.Token...), '"')
	}
	b = strconv.AppendUint(append(b, `,"status":"replied","round":`...), j.Round, 10)
	b = strconv.AppendUint(append(b, `,"index":`...), j.Index, 10)
	return append(append(append(b, `,"root":"`...), j.Root...), "\"}\n"...)
}

// goResult is the state machine's answer to a call in JSON.
type goResult struct {
	wire.Answer
	canister string
	invalid  error // why there is no call, and invalidCall was proposed
	// tooCostly is set if decoding the argument has reached a limit of the call.
	tooCostly error
}

// json returns the response without a result. hasReply is set if the caller must complete it from r.Reply.
func (r *goResult) json() (j jsonAnswer, hasReply bool) {
	j = newJSONAnswer(r.Answer)
	j.mark = r.Mark(r.canister)

	switch {
	case r.Status == fsm.StatusReplied && r.Text != "":
		j.lose("its result was too long to keep (limit SessionReplyBytes)")
	case r.Status == fsm.StatusReplied || r.Status == fsm.StatusNoReply:
		return j, true
	case r.tooCostly != nil:
		code, _ := explain(r.tooCostly)
		j.fail(code, outcomeRefused, r.tooCostly.Error())
	case r.Status == fsm.StatusTrapped || r.Status == fsm.StatusOutOfFuel:
		j.fail(http.StatusInternalServerError, outcomePanic, strings.TrimPrefix(r.Text, "canister trapped: "))
	case r.Status == fsm.StatusSessionExpired || r.Status == fsm.StatusStale:
		j.fail(http.StatusGone, outcomeUnknown, r.Text+"; the call did not run now, but an earlier attempt may have")
	case r.invalid != nil:
		code, _ := explain(r.invalid)
		j.fail(code, outcomeRefused, r.invalid.Error())
	case r.isRejection():
		j.fail(http.StatusBadRequest, outcomeRefused, r.Text)
	case strings.Contains(r.Text, invalidCall):
		j.fail(http.StatusConflict, outcomeRefused, "an invalid call has used this sequence number: use the next one")
	default:
		j.fail(http.StatusConflict, outcomeRefused, r.Text)
	}
	return j, false
}

// isRejection reports whether the program itself has rejected the call, as it does if an argument does not decode.
func (r *goResult) isRejection() bool {
	return r.invalid == nil && r.Status == fsm.StatusRejected && r.Mark(r.canister) != wire.NotCalled
}
