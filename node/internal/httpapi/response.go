package httpapi

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/internal/host/hostlimit"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// end writes the response, or err if that is not nil, and counts the request in the metrics under name.
func (s *Server) end(w http.ResponseWriter, name string, response *wire.Response, err error) {
	if s.count(name, err); err != nil {
		s.failCall(w, err)
		return
	}
	writeJSON(w, http.StatusOK, response)
}

// markCalled sets the response header wire.HeaderCalled, which tells the client that a canister's method ran for the
// request. It sets no header if mark is wire.NotCalled.
func markCalled(w http.ResponseWriter, mark wire.CallMark) {
	if mark != wire.NotCalled {
		w.Header().Set(wire.HeaderCalled, string(mark))
	}
}

// count records a request's outcome in the metrics.
func (s *Server) count(name string, err error) {
	// A client ends its watch by disconnecting.
	isLeft := name == watchName && errors.Is(err, context.Canceled)

	how := "done"
	if err != nil && !isLeft {
		_, err = explain(err)
		how = wire.OutcomeOf(err).String()
	}
	s.cfg.Metrics.Requests.WithLabelValues(name, how).Inc()
}

// fail writes an error response.
func (s *Server) fail(w http.ResponseWriter, code int, err error) {
	if mayPass(code) {
		w.Header().Set("Retry-After", "1")
	}
	writeJSON(w, code, s.failure(code, err))
}

// mayPass reports whether a refusal with the given status is worth another attempt.
func mayPass(code int) bool {
	return code == http.StatusServiceUnavailable || code == http.StatusTooManyRequests
}

// failure returns the body of an error response. If the error may pass, it includes a leader hint, unless the error is
// that the leader is unresponsive.
func (s *Server) failure(code int, err error) wire.Failure {
	answer := wire.Failure{Error: hostlimit.Explain(err).Error(), Outcome: wire.OutcomeOf(err)}
	if r := s.backend.Current(); r != nil && mayPass(code) && !errors.Is(err, wire.ErrSilent) {
		answer.Leader = r.Leader()
		peer, _ := s.backend.Peer(answer.Leader)
		answer.LeaderHTTP = peer.HTTP
	}
	return answer
}

// failCall writes an error response with the status that explain selects.
func (s *Server) failCall(w http.ResponseWriter, err error) {
	code, err := explain(err)
	s.fail(w, code, err)
}

// explain returns the HTTP status and the client-facing error for a failed call.
func explain(err error) (code int, public error) {
	var body *wire.StatusError
	switch {
	case errors.As(err, &body):
		return body.Code, wire.Refused(err)
	case wire.OutcomeOf(err) == wire.OutcomeUnknown:
		return http.StatusGatewayTimeout,
			fmt.Errorf("%w; the message may have run or may still run: "+
				"send it again in a session with the same sequence number to find out", err)
	case errors.Is(err, wire.ErrBusy):
		return http.StatusTooManyRequests, err
	}
	return http.StatusServiceUnavailable, err
}

// partTimeout is the time in which a client must read each part of a large body.
const partTimeout = time.Minute

// writeSteadily writes a body that may be large. Each part moves the write deadline, so that a slow link does not lose
// an answer that keeps arriving. Write errors are ignored: the client may have disconnected.
func writeSteadily(w http.ResponseWriter, body []byte) {
	for part := range slices.Chunk(body, wire.StreamBuffer) {
		if len(body) > wire.StreamBuffer { // not every ResponseWriter has deadlines
			_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(partTimeout))
		}
		if _, err := w.Write(part); err != nil {
			return
		}
	}
}

func writeJSON(w http.ResponseWriter, code int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(body) // the client may have disconnected
}

func newResponse(node string, a wire.Answer) *wire.Response {
	r := &wire.Response{
		Status:     a.Status,
		Reply:      a.Reply,
		RejectCode: a.RejectCode,
		Text:       a.Text,
		Fuel:       a.Fuel,
		Round:      uint64(a.Round),
		Index:      a.Index,
		Root:       hex.EncodeToString(a.Root[:]),
		Time:       a.Time,
		Node:       node,
		IsRandom:   a.IsRandom,
	}
	if r.Reply == nil {
		r.Reply = []byte{}
	}
	if printable(a.Reply) {
		r.ReplyText = string(a.Reply)
	}
	return r
}

func printable(text []byte) bool {
	for len(text) > 0 && ' ' <= text[0] && text[0] <= '~' {
		text = text[1:]
	}
	if !utf8.Valid(text) {
		return false
	}
	for _, r := range string(text) {
		if !unicode.IsPrint(r) && r != '\n' && r != '\t' {
			return false
		}
	}
	return true
}
