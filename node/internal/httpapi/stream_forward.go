package httpapi

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/connbuffer"
	"github.com/lockstep-raft/lockstep/node/callline"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// forwardStream connects a client's stream to the leader, byte for byte. If the leader's side breaks, so does the
// client's.
func (s *Server) forwardStream(ctx context.Context, w http.ResponseWriter, r *http.Request) {
	peer, err := s.leaderFor(r)
	if err != nil {
		s.failCall(w, wire.Refused(err))
		return
	}
	// A stream has no deadline, so it cannot wait for another leader: there may never be one.
	ctx, done := s.whileAnswering(ctx, peer, func() bool { return s.knownLeader() != peer.ID })
	defer done()
	lines, outcomes, err := s.streamTo(ctx, peer, r)
	if err != nil {
		s.failCall(w, wire.Refused(fmt.Errorf("forward to the leader, node %s at %s: %w", peer.ID, peer.HTTP, err)))
		return
	}
	defer outcomes.Close()
	client := newDuplex(ctx, w, r)
	var sender sync.WaitGroup
	stopped := make(chan error, 1)
	sender.Go(func() {
		_, err := io.Copy(lines, client)
		stopped <- err
		if isDisconnection(err) && callline.IsStream(r) {
			done() // so that the leader drops the client's calls
		}
		_ = lines.Close()
		client.linger()
	})
	ended, err := s.copyOutcomes(client, outcomes)
	if err == nil && !ended && len(stopped) > 0 {
		// Reading from the client failed. The leader saw only a normal EOF, so report the error from here.
		if why := <-stopped; why != nil {
			_, err = client.Write(wire.JSONLine(wire.EndLine{End: why.Error()}))
		}
	}
	if _ = lines.Close(); err != nil {
		client.close()
	}
	defer time.AfterFunc(wire.QuietTime, client.close).Stop()
	sender.Wait()
	if err != nil {
		panic(http.ErrAbortHandler) // the response must not look complete
	}
}

// streamTo opens a stream to the leader with the headers of a client's request.
func (s *Server) streamTo(
	ctx context.Context, leader wire.Peer, r *http.Request,
) (*connbuffer.Buffer, io.ReadCloser, error) {
	request, err := requestTo(ctx, leader, http.MethodPost, r.URL.Path, nil)
	if err != nil {
		return nil, nil, err
	}
	request.Header.Set(wire.HeaderForwarded, s.cfg.ID)
	request.Header.Set(wire.HeaderCaller, r.Header.Get(wire.HeaderCaller))
	request.Header.Set(wire.HeaderIdentity, r.Header.Get(wire.HeaderIdentity))
	request.Header.Set(wire.HeaderTimeout, r.Header.Get(wire.HeaderTimeout))
	return wire.OpenStream(s.peerClient, request)
}

// copyOutcomes copies the leader's response lines to the client, and counts them in the metrics. ended reports whether
// the last was a wire.EndLine.
func (s *Server) copyOutcomes(client io.Writer, outcomes io.Reader) (ended bool, err error) {
	from, to := bufio.NewReaderSize(outcomes, wire.StreamBuffer), bufio.NewWriterSize(client, wire.StreamBuffer)
	for {
		line, err := from.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			return ended, to.Flush()
		} else if err != nil {
			return false, errors.Join(err, to.Flush())
		}
		if ended = callline.IsEnd(line); !ended {
			s.cfg.Metrics.Forwarded.Inc()
		}
		if _, err = to.Write(line); from.Buffered() == 0 {
			err = to.Flush()
		}
		if err != nil {
			return false, err
		}
	}
}
