package fsm

import "fmt"

// Responder answers an outcall's request in place of a server, as the named replica would see it.
type Responder func(replica string, r *HTTPRequest) (*HTTPResponse, error)

// AnswerOutcalls sets the source of responses to outcalls. Without one, outcalls are rejected. Each request is answered
// for two replicas, whose results must agree.
func (e *Explorer) AnswerOutcalls(respond Responder) { e.respond = respond }

// holdOutcalls turns the pending outcalls of a restored state into requests that have not run.
func (e *Explorer) holdOutcalls() {
	for _, p := range e.m.state.outcalls {
		e.held = append(e.held, &queued{Origin: p.Origin, Method: "http_request", Data: p.Arg})
	}
	e.m.state.outcalls = nil
}

// outcall answers an outcall in the step that delivers its request.
func (e *Explorer) outcall(q *request, h *HTTPRequest) (Result, error) {
	if e.respond == nil {
		err := fmt.Errorf("%w: a search answers outcalls only from a file (--outcalls)", ErrOutcallRefused)
		return FailedOutcall(err).result(), nil
	}
	replicas := []string{"n1", "n2"}
	if !h.Replicated {
		replicas = replicas[:1]
	}
	var results []ReplicaResult
	for _, replica := range replicas {
		var r OutcallResult
		response, err := e.respond(replica, h)
		if err != nil {
			r = FailedOutcall(err)
		} else if r, err = q.machine.transform(&published{state: q.next},
			Outcall{Key: CallKey{From: q.from.Canister}, Request: h}, response); err != nil {
			return Result{}, err
		}
		results = append(results, ReplicaResult{replica, r})
	}
	return AgreeOnOutcall(results, len(results)).result(), nil
}
