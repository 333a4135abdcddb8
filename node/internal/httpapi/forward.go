package httpapi

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// namingLeader tells the clients of /v2/json whether they have reached the leader, so that they can spare their calls
// the forwarding. They probe with /v1/roots. A leader leaves the headers to the node that has forwarded the request.
func (s *Server) namingLeader(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		isAsked := strings.HasPrefix(r.URL.Path, "/v2/json/") || r.URL.Path == "/v1/roots"
		if isAsked && r.Header.Get(wire.HeaderForwarded) == "" {
			w.Header().Set(wire.HeaderNode, s.cfg.ID)
			if leader := s.knownLeader(); leader != "" {
				w.Header().Set(wire.HeaderLeader, leader)
			}
		}
		next.ServeHTTP(w, r)
	})
}

// forwardRequest sends a request, whose body has been read, to the leader and relays the response. It does not retry.
// name is the request's label in the metrics.
func (s *Server) forwardRequest(w http.ResponseWriter, r *http.Request, name string, body []byte) {
	peer, err := s.leaderFor(r)
	if err != nil {
		s.end(w, name, nil, wire.Refused(err))
		return
	}
	whileLeading := s.whileLeading
	if name == watchName {
		whileLeading = s.whileLeadingShared
	}
	ctx, done := whileLeading(r.Context(), peer)
	defer done()

	request, err := requestTo(ctx, peer, r.Method, pathOf(r), body)
	if err != nil {
		s.end(w, name, nil, wire.Refused(err))
		return
	}
	request.Header.Set(wire.HeaderForwarded, s.cfg.ID)
	for _, h := range [...]string{
		wire.HeaderSession, wire.HeaderSequence, wire.HeaderIdentity, wire.HeaderCaller, wire.HeaderArg, headerPage,
	} {
		if v := r.Header.Get(h); v != "" {
			request.Header.Set(h, v)
		}
	}
	s.cfg.Metrics.Forwarded.Inc()
	response, answer, err := wire.ReadResponse(s.peerClient, request)
	if err != nil {
		outcome := wire.OutcomeOf(err)
		if cause := context.Cause(ctx); r.Context().Err() == nil && cause != nil {
			err = fmt.Errorf("another node leads now: %w", cause)
		}
		// A read changes nothing, so it counts as refused and is safe to retry.
		if r.Method == http.MethodGet || name == queryName || name == watchName {
			outcome = wire.OutcomeRefused
		}
		s.end(w, name, nil, &wire.OutcomeError{
			Outcome: outcome, Err: fmt.Errorf("forward to the leader, node %s at %s: %w", peer.ID, peer.HTTP, err),
		})
		return
	}
	relayHeader(w, response)
	writeSteadily(w, answer)
}

// relayHeader writes the status and the headers of the leader's response. Only Connection is left out: it is about the
// connection to the leader, and net/http has already removed Transfer-Encoding.
func relayHeader(w http.ResponseWriter, from *http.Response) {
	from.Header.Del("Connection")
	maps.Copy(w.Header(), from.Header)
	w.WriteHeader(from.StatusCode)
}

// leaderFor returns the leader to forward r to. If it has not heard from the leader lately, it probes it first. A
// frozen leader then causes a clean refusal, instead of a forwarded request whose outcome is unknown.
func (s *Server) leaderFor(r *http.Request) (wire.Peer, error) {
	rep := s.backend.Current()
	if rep == nil {
		_, err := s.backend.Serving()
		return wire.Peer{}, err
	}
	leader := rep.Leader()
	peer, known := s.backend.Peer(leader)
	switch from := r.Header.Get(wire.HeaderForwarded); {
	case from != "":
		return peer, fmt.Errorf("%w, though node %s took it for one; try again", wire.ErrNotLeader, from)
	case !known || peer.ID == s.cfg.ID:
		return peer, fmt.Errorf("%w and knows none: an election is under way, "+
			"or no majority of the nodes can be reached; try again", wire.ErrNotLeader)
	}
	if time.Since(rep.LastContact()) > s.cfg.ElectionTimeout/2 {
		if err := wire.Probe(r.Context(), s.peerClient, peer.HTTP, wire.ProbeTime); err != nil {
			// Whatever has become of the probe, the request itself has not been sent.
			err = fmt.Errorf("ask the leader, node %s at %s: %w; try again", peer.ID, peer.HTTP, err)
			return peer, wire.Refused(err)
		}
	}
	return peer, nil
}

// whileLeading returns a context for a request forwarded to leader. The context is canceled once another node leads and
// the old leader does not answer a probe. A deposed leader that still responds reports the outcome itself.
func (s *Server) whileLeading(ctx context.Context, leader wire.Peer) (context.Context, context.CancelFunc) {
	return s.whileAnswering(ctx, leader, func() bool {
		now := s.knownLeader()
		return now != "" && now != leader.ID
	})
}

// whileAnswering returns a context that is canceled once doubt returns true and leader does not answer a probe.
func (s *Server) whileAnswering(
	ctx context.Context, leader wire.Peer, doubt func() bool,
) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	stop := wire.Watch(ctx, cancel, doubt,
		func(ctx context.Context) error { return wire.Probe(ctx, s.peerClient, leader.HTTP, wire.ProbeTime) })
	return ctx, func() {
		stop()
		cancel(nil)
	}
}

// knownLeader returns the leader's ID, or "" if this node knows none.
func (s *Server) knownLeader() string {
	if rep := s.backend.Current(); rep != nil {
		return rep.Leader()
	}
	return ""
}

// requestTo builds a request to a peer that carries the remaining time of ctx.
func requestTo(ctx context.Context, peer wire.Peer, method, path string, body []byte) (*http.Request, error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+peer.HTTP+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Host = hostBetweenNodes
	wire.SetTimeout(request)
	return request, nil
}

// pathOf returns the escaped path of a request, with its query string.
func pathOf(r *http.Request) string {
	u := url.URL{Path: r.URL.Path, RawPath: r.URL.RawPath, RawQuery: r.URL.RawQuery}
	return u.String()
}
