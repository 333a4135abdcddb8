package node

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
)

// traceAnswer is the body of /v1/traces/ID. Missing are the members that will not log the message.
type traceAnswer struct {
	ID      string   `json:"id"`
	Missing []string `json:"missing"`
}

// trace is POST /v1/traces/{id}: all members follow the message SESSION.SEQUENCE, which is yet to be sent.
func (s *server) trace(w http.ResponseWriter, r *http.Request) {
	var id messageID
	answer := traceAnswer{ID: r.PathValue("id"), Missing: []string{}}
	if _, err := fmt.Sscanf(answer.ID, "%d.%d", &id.session, &id.sequence); err != nil || id.session == 0 || id.String() != answer.ID {
		s.failCall(w, bad("the ID of a message is SESSION.SEQUENCE, such as 7.1, not %q", answer.ID))
		return
	}
	if err := s.cfg.Metrics.traces.follow(id); err != nil {
		s.failCall(w, err)
		return
	}
	if r.Header.Get(headerForwarded) == "" {
		answer.Missing = s.traceOnOthers(r)
	}
	writeJSON(w, http.StatusOK, answer)
}

// traceOnOthers passes the request on to the other members, and returns those that did not agree within probeTime.
func (s *server) traceOnOthers(r *http.Request) []string {
	ctx, cancel := context.WithTimeout(r.Context(), probeTime)
	defer cancel()
	members := s.backend.Peers()
	missing := make([]string, len(members))
	var asked sync.WaitGroup
	for i, p := range members {
		if p.ID == s.cfg.ID {
			continue
		}
		asked.Go(func() {
			code := 0
			if request, err := requestTo(ctx, p, r.Method, pathOf(r), nil); err == nil {
				request.Header.Set(headerForwarded, s.cfg.ID)
				code, _, _ = exchange(s.forward, request) // an error has no code
			}
			if code != http.StatusOK {
				missing[i] = p.ID
			}
		})
	}
	asked.Wait()
	return slices.DeleteFunc(missing, func(id string) bool { return id == "" })
}

// TraceNext makes the replicas log each step of the session's next message. It returns the message's ID, and the members that could not be told.
func (s *Session) TraceNext(ctx context.Context) (id string, missing []string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out traceAnswer
	err = s.client.exchange(ctx, call{path: fmt.Sprintf("/v1/traces/%d.%d", s.id, s.sequence+1), repeatable: true}, &out)
	return out.ID, out.Missing, err
}
