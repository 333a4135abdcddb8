package node

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/internal/outbox"
)

// passMessages connects a client's stream to the leader, byte for byte. If the leader's side breaks, so does the client's.
func (s *server) passMessages(ctx context.Context, w http.ResponseWriter, r *http.Request) {
	peer, err := s.leaderFor(r)
	if err != nil {
		s.failCall(w, refused(err))
		return
	}
	ctx, done := s.whileLeading(ctx, peer)
	defer done()
	lines, outcomes, err := s.streamTo(ctx, peer, r)
	if err != nil {
		s.failCall(w, refused(fmt.Errorf("forward to the leader, node %s at %s: %w", peer.ID, peer.HTTP, err)))
		return
	}
	defer outcomes.Close()
	client := newDuplex(ctx, w, r)
	var sender sync.WaitGroup
	stopped := make(chan error, 1)
	sender.Go(func() {
		_, err := io.Copy(lines, client)
		stopped <- err
		_ = lines.Close()
		client.linger()
	})
	ended, err := s.passOutcomes(client, outcomes)
	if err == nil && !ended && len(stopped) > 0 {
		if why := <-stopped; why != nil { // the leader has taken it for the client's own end
			_, err = client.Write(jsonLine(endLine{why.Error()}))
		}
	}
	if _ = lines.Close(); err != nil {
		client.close()
	}
	defer time.AfterFunc(quietTime, client.close).Stop()
	sender.Wait()
	if err != nil {
		panic(http.ErrAbortHandler) // the client must not take the answer for complete
	}
}

// streamTo opens a stream to the leader with the headers of a client's request.
func (s *server) streamTo(ctx context.Context, leader Peer, r *http.Request) (*outbox.Box, io.ReadCloser, error) {
	request, err := requestTo(ctx, leader, http.MethodPost, streamPath, nil)
	if err != nil {
		return nil, nil, err
	}
	request.Header.Set(headerForwarded, s.cfg.ID)
	request.Header.Set(headerCaller, r.Header.Get(headerCaller))
	request.Header.Set(headerWithin, r.Header.Get(headerWithin))
	return openStream(s.forward, request)
}

// passOutcomes copies the leader's lines and counts them. ended says that the last one was an endLine.
func (s *server) passOutcomes(client io.Writer, outcomes io.Reader) (ended bool, err error) {
	from, to := bufio.NewReaderSize(outcomes, streamBuffer), bufio.NewWriterSize(client, streamBuffer)
	for {
		line, err := from.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			return ended, to.Flush()
		} else if err != nil {
			return false, errors.Join(err, to.Flush())
		}
		if ended = bytes.HasPrefix(line, []byte(`{"end"`)); !ended {
			s.cfg.Metrics.forwarded.Inc()
		}
		if _, err = to.Write(line); from.Buffered() == 0 {
			err = to.Flush()
		}
		if err != nil {
			return false, err
		}
	}
}
