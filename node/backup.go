package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/lockstep-raft/lockstep/snapshot"
)

// backup is GET /v1/backup: the stream of a checkpoint that is taken now, with everything that was acknowledged before. With consistency=stale it is
// this replica's own state, whatever that is: the way out when there is no leader.
func (s *server) backup(w http.ResponseWriter, r *http.Request) {
	switch r.Header.Get("Sec-Fetch-Site") {
	case "", "none", "same-origin":
	default: // it could not read the answer, but have checkpoints taken without end
		s.fail(w, http.StatusForbidden, refused(errors.New("a web page of another site asks for a backup: use a program such as curl or cluster backup")))
		return
	}
	rep, err := s.backend.Serving()
	if err != nil {
		s.failCall(w, refused(err))
		return
	}
	switch consistency := r.URL.Query().Get("consistency"); consistency {
	case "", consistencyLinearizable:
		if !rep.IsLeader() {
			s.passStream(w, r)
			return
		}
		err = rep.WaitLinearizable(r.Context())
	case consistencyStale:
	default:
		err = bad("consistency is %q, must be %s or %s", consistency, consistencyLinearizable, consistencyStale)
	}
	if err != nil {
		s.failCall(w, err)
		return
	}
	stream, size, err := rep.Checkpoint(r.Context())
	if err != nil {
		s.failCall(w, err)
		return
	}
	defer stream.Close()
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.FormatInt(size, 10))
	s.stream(w, r, stream)
}

// stream sends what may take long: each piece has its own time.
func (s *server) stream(w http.ResponseWriter, r *http.Request, from io.Reader) {
	connection := http.NewResponseController(w)
	buf := make([]byte, 1<<20)
	for {
		n, err := from.Read(buf)
		_ = connection.SetWriteDeadline(time.Now().Add(stalledAfter)) // a test's recorder has none
		if _, sent := w.Write(buf[:n]); sent != nil || errors.Is(err, io.EOF) || errors.Is(r.Context().Err(), context.Canceled) {
			return // a client that has left is told nothing; one that is left sees that the answer is cut short
		}
		if err != nil {
			s.cfg.Logger.Error("backup broken off", "err", err)
			return
		}
	}
}

// passStream hands a request without a body on to the leader, and its answer back as it comes.
func (s *server) passStream(w http.ResponseWriter, r *http.Request) {
	peer, err := s.leaderFor(r)
	if err != nil {
		s.failCall(w, refused(err))
		return
	}
	request, err := requestTo(r.Context(), peer, r.Method, pathOf(r), nil)
	if err != nil {
		s.failCall(w, refused(err))
		return
	}
	ctx, leave := context.WithCancel(context.WithoutCancel(r.Context())) // the request's time is over when the answer begins
	defer leave()
	stop := context.AfterFunc(r.Context(), leave)
	defer stop()
	request = request.WithContext(ctx)
	request.Header.Set(headerForwarded, s.cfg.ID)
	s.cfg.Metrics.forwarded.Inc()
	response, err := sendRequest(s.forward, request)
	if err != nil {
		s.failCall(w, refused(fmt.Errorf("forward to the leader, node %s at %s: %w", peer.ID, peer.HTTP, err)))
		return
	}
	defer response.Body.Close()
	if !stop() {
		return
	}
	for _, h := range [...]string{"Content-Type", "Content-Length"} {
		w.Header().Set(h, response.Header.Get(h))
	}
	w.WriteHeader(response.StatusCode)
	s.stream(w, r, response.Body)
}

// Backup is the state of a cluster on its way to a client.
type Backup struct {
	// Manifest says of which round and root it is.
	*snapshot.Manifest
	// Size is that of the stream in bytes.
	Size int64
	// Reader gives the stream: snapshot.Unpack takes it.
	io.Reader
	body io.Closer
}

// Close ends the transfer.
func (b *Backup) Close() error { return b.body.Close() }

// Backup asks a node for the state of its cluster, with everything that was acknowledged before; with stale for the node's own, whatever that is. It
// ends with ctx. The caller closes it.
func (c *Client) Backup(ctx context.Context, addr string, stale bool) (*Backup, error) {
	path := "http://" + addr + "/v1/backup"
	if stale {
		path += "?consistency=" + consistencyStale
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, path, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set(headerWithin, c.cfg.Timeout.String())
	response, err := sendRequest(c.http, request)
	if err != nil {
		return nil, &CallError{Outcome: OutcomeRefused, Address: addr, Reason: err.Error(), Err: err}
	}
	if response.StatusCode != http.StatusOK {
		defer response.Body.Close()
		answer, err := io.ReadAll(io.LimitReader(response.Body, maxReadBody))
		return nil, errors.Join(c.failed(addr, response.StatusCode, answer), err)
	}
	m, stream, err := snapshot.StreamManifest(response.Body)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("what %s sends is no backup: %w", addr, err), response.Body.Close())
	}
	return &Backup{Manifest: m, Size: response.ContentLength, Reader: stream, body: response.Body}, nil
}
