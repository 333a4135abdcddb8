package httpapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// backup handles GET /v1/backup. It takes and streams a checkpoint that includes all acknowledged messages. With
// consistency=stale it uses the local state, which needs no leader. With checkpoint=optional, the replica keeps its
// older checkpoints and its log.
func (s *Server) backup(w http.ResponseWriter, r *http.Request) {
	rep := s.backupSource(w, r)
	if rep == nil {
		return
	}
	var err error
	switch consistency := r.URL.Query().Get("consistency"); consistency {
	case "", wire.ConsistencyLinearizable:
		if !rep.IsLeader() {
			s.forwardDownload(w, r)
			return
		}
		err = rep.WaitLinearizable(r.Context())
	case wire.ConsistencyStale:
	default:
		err = wire.BadRequest("consistency is %q, must be %s or %s",
			consistency, wire.ConsistencyLinearizable, wire.ConsistencyStale)
	}
	if err != nil {
		s.failCall(w, err)
		return
	}
	stream, size, err := rep.Checkpoint(r.Context(), r.URL.Query().Get("checkpoint") == "optional")
	if err != nil {
		s.failCall(w, err)
		return
	}
	defer stream.Close()
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.FormatInt(size, 10))
	s.stream(w, r, stream)
}

// backupSource returns the local replica, to serve a backup request. If the replica is not serving, or the request
// comes from a web page of another site, it responds with an error and returns nil.
func (s *Server) backupSource(w http.ResponseWriter, r *http.Request) Replica {
	switch r.Header.Get("Sec-Fetch-Site") {
	case "", "none", "same-origin":
	default:
		// Refuse requests from other web sites. They cannot read the response, but could trigger checkpoints without
		// limit.
		s.fail(w, http.StatusForbidden,
			wire.Refused(errors.New("a web page of another site asks for a backup: "+
				"use a program such as curl or cluster backup")))
		return nil
	}
	rep, err := s.backend.Serving()
	if err != nil {
		s.failCall(w, wire.Refused(err))
		return nil
	}
	return rep
}

// backupLog handles /v1/backup/log?after=INDEX. It streams the rounds after that index from this node's log; a HEAD
// request only counts them. The request is never forwarded to the leader.
func (s *Server) backupLog(w http.ResponseWriter, r *http.Request) {
	rep := s.backupSource(w, r)
	if rep == nil {
		return
	}
	after, err := queryNumber(r, "after", numbers{high: 1 << 63})
	if err != nil {
		s.fail(w, http.StatusBadRequest, wire.Refused(err))
		return
	}

	w.Header().Set("Content-Type", "application/octet-stream")
	count, head, connection := 0, r.Method == http.MethodHead, http.NewResponseController(w)
	var sendErr error
	err = rep.Rounds(after, func(round wire.LogRound) error {
		if count++; head {
			return r.Context().Err()
		}
		_ = connection.SetWriteDeadline(time.Now().Add(stallTimeout)) // not every ResponseWriter has deadlines
		sendErr = wire.WriteLogRound(w, round)
		return sendErr
	})

	isUnanswered := head || count == 0
	switch {
	case isUnanswered && errors.Is(err, wire.ErrCompacted):
		s.fail(w, http.StatusGone, wire.Refused(err))
	case isUnanswered && err != nil:
		s.failCall(w, wire.Refused(err))
	case sendErr != nil:
		// The client has left, as a writer does at the first round that it cannot read.
	case err != nil:
		// The client detects this, because the record that ends the list is missing.
		s.cfg.Logger.Error("backup of the log broken off", "err", err)
	case head:
		w.Header().Set(wire.HeaderRounds, strconv.Itoa(count))
	default:
		// This record ends the list. An error is ignored: the client may have disconnected.
		_ = wire.WriteLogRound(w, wire.LogRound{})
	}
}

// holdLog handles POST /v1/backup/hold?writer=NUMBER&after=INDEX. It is never forwarded to the leader.
func (s *Server) holdLog(w http.ResponseWriter, r *http.Request) {
	rep := s.backupSource(w, r)
	if rep == nil {
		return
	}
	request, err := parseHold(r)
	if err != nil {
		s.fail(w, http.StatusBadRequest, wire.Refused(err))
		return
	}

	if err := rep.HoldLog(request); err != nil {
		s.fail(w, http.StatusTooManyRequests, wire.Refused(err))
		return
	}
	writeJSON(w, http.StatusOK, struct{}{})
}

// parseHold reads the parameters of a request for a hold.
func parseHold(r *http.Request) (wire.Hold, error) {
	writer, writerErr := queryNumber(r, "writer", numbers{high: 1 << 63})
	after, afterErr := queryNumber(r, "after", numbers{high: 1 << 63})
	rules, rulesErr := queryNumber(r, "rules", numbers{high: math.MaxUint8})
	host, _, _ := net.SplitHostPort(r.RemoteAddr) // it only helps an operator to find the writer

	// A tool such as curl is no old writer.
	if rules == 0 && !strings.HasPrefix(r.UserAgent(), "Go-http-client") {
		rules = uint64(fsm.NewestRules)
	}

	request := wire.Hold{Writer: writer, After: after, Rules: fsm.Rules(rules), Host: host}
	return request, errors.Join(writerErr, afterErr, rulesErr)
}

// stream copies a long response, with a new write deadline for each chunk.
func (s *Server) stream(w http.ResponseWriter, r *http.Request, from io.Reader) {
	connection := http.NewResponseController(w)
	buf := make([]byte, 1<<20)
	for {
		n, err := from.Read(buf)
		_ = connection.SetWriteDeadline(time.Now().Add(stallTimeout)) // not every ResponseWriter has deadlines
		if _, sent := w.Write(buf[:n]); sent != nil || errors.Is(err, io.EOF) ||
			errors.Is(r.Context().Err(), context.Canceled) {
			// A client that is still connected detects a truncated response by its announced length.
			return
		}
		if err != nil {
			s.cfg.Logger.Error("backup broken off", "err", err)
			return
		}
	}
}

// forwardDownload forwards a request without a body to the leader, and streams the response back.
func (s *Server) forwardDownload(w http.ResponseWriter, r *http.Request) {
	peer, err := s.leaderFor(r)
	if err != nil {
		s.failCall(w, wire.Refused(err))
		return
	}
	request, err := requestTo(r.Context(), peer, r.Method, pathOf(r), nil)
	if err != nil {
		s.failCall(w, wire.Refused(err))
		return
	}
	// The timeout applies only until the response starts.
	ctx, leave := context.WithCancel(context.WithoutCancel(r.Context()))
	defer leave()
	stop := context.AfterFunc(r.Context(), leave)
	defer stop()
	request = request.WithContext(ctx)
	request.Header.Set(wire.HeaderForwarded, s.cfg.ID)
	s.cfg.Metrics.Forwarded.Inc()
	response, err := wire.SendRequest(s.peerClient, request)
	if err != nil {
		s.failCall(w, wire.Refused(fmt.Errorf("forward to the leader, node %s at %s: %w", peer.ID, peer.HTTP, err)))
		return
	}
	defer response.Body.Close()
	if !stop() {
		s.failCall(w, wire.Refused(fmt.Errorf("wait for the leader, node %s: %w", peer.ID, r.Context().Err())))
		return
	}
	relayHeader(w, response)
	s.stream(w, r, response.Body)
}
