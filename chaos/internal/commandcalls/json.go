package commandcalls

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/sender"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/node"
)

// jsonPrefix begins the path of a call of a Go program in JSON.
const jsonPrefix = "/v2/json/"

// listenJSON is listen for a path below jsonPrefix.
func (r *Recorder) listenJSON(request *http.Request) listener {
	parts := strings.Split(strings.TrimPrefix(request.URL.Path, jsonPrefix), "/")
	if len(parts) != 3 || !slices.Contains([]string{"update", "query", "watch"}, parts[1]) {
		return nil
	}
	e, ok := invocation(request, jsonPrefix)
	if !ok {
		return nil
	}

	// Both spellings of a method count as one. A replica ignores the caller.
	e.Text = parts[0] + "." + metadata.ExportedName(parts[2])
	e.Caller = ""
	c := r.begin(e)
	return &wholeBody{done: func(_ int, body []byte) { c.end(jsonResult(c.class, body)) }}
}

// jsonResult returns the Returned event for the response to a call in JSON. Its HTTP status does not say whether the
// state machine has decided, as it does for bytes: the field status does.
func jsonResult(class history.Class, body []byte) history.Event {
	var answer struct {
		node.Response
		Outcome string          `json:"outcome"`
		Result  json.RawMessage `json:"result"`
		Error   string          `json:"error"`
		ErrorIs []string        `json:"error_is"`
		ErrorAs json.RawMessage `json:"error_as"`
	}
	switch {
	case json.Unmarshal(body, &answer) != nil:
		return unknown("the response is incomplete or not readable")
	case answer.Outcome == "unchanged": // it names no round
		return history.Event{Outcome: history.OK, Text: answer.Outcome}
	case answer.Status == 0 && answer.Outcome == node.OutcomeRefused.String():
		return history.Event{Outcome: history.Refused, Text: answer.Error}
	case answer.Status == 0:
		return unknown(answer.Error)
	}

	response := &answer.Response
	switch {
	case answer.Outcome == "ok":
		response.Reply = answer.Result
	case answer.Outcome == "error" && answer.Status == fsm.StatusReplied:
		// This cannot fail: a decoded JSON string is UTF-8.
		response.Reply, _ = candid.Encode("(variant { Err = "+candid.Quote([]byte(answer.Error))+" })", nil)
	default:
		response.Text = answer.Error
	}
	e := sender.ReturnedEvent(class, response)

	// The checks compare the digest with that of the replicas' reply, whose bytes follow from a result or an error.
	e.Digest = 0
	if answer.Outcome == "ok" || answer.Outcome == "error" {
		reply := codec.JSONReply{Text: answer.Result}
		if answer.Outcome == "error" {
			reply = codec.JSONReply{Text: []byte(answer.Error), Failed: true, Sentinels: answer.ErrorIs,
				Values: answer.ErrorAs}
		}
		e.Digest = sender.Digest(answer.Status, reply.Append(nil), "")
	}
	return e
}
