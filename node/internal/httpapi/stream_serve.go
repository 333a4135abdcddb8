package httpapi

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"syscall"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/connbuffer"
	"github.com/lockstep-raft/lockstep/node/callline"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

func isStream(r *http.Request) bool {
	return (r.Method == http.MethodPost && r.URL.Path == wire.StreamPath) || callline.IsStream(r)
}

// streamBase is what the streams of messages and of calls have in common, on the leader.
type streamBase struct {
	*Server
	ctx context.Context // ends when the client is gone, or the node stops
	out *connbuffer.Buffer
	// defaultTimeout is that of each line, from the request's header.
	defaultTimeout time.Duration
	workers        *streamWorkers
	// encoding is a semaphore that lets only one large reply at a time be encoded and wait for the write buffer, since
	// that takes several times the size of the reply.
	encoding chan struct{}
}

func (s *Server) newStreamBase(ctx context.Context, defaultTimeout time.Duration) streamBase {
	return streamBase{Server: s, ctx: ctx, out: connbuffer.New(), defaultTimeout: defaultTimeout,
		workers: newStreamWorkers(), encoding: make(chan struct{}, 1)}
}

// lineTaker gives the lines of a client to the stream's workers, until EOF or an error that ends the stream.
type lineTaker interface{ takeAll(client io.Reader) error }

// serveStream handles the request for a stream. A follower forwards it.
func (s *Server) serveStream(w http.ResponseWriter, r *http.Request, newTaker func(streamBase) lineTaker) {
	// Without this header, net/http would read the whole request body before it sends an error response.
	w.Header().Set("Connection", "close")
	timeout, err := requestTime(r, s.cfg.RequestTimeout)
	if err := cmp.Or(err, plainBody(r), sessionless(r)); err != nil {
		s.failCall(w, err)
		return
	}

	// net/http cancels a request when a read times out, but the lines before that must still get their outcomes.
	ctx, cancel := context.WithCancel(context.WithoutCancel(r.Context()))
	defer cancel()
	defer context.AfterFunc(s.lifetime, cancel)()

	if rep, err := s.backend.Serving(); err != nil {
		s.failCall(w, wire.Refused(err))
		return
	} else if !rep.IsLeader() {
		s.forwardStream(ctx, w, r)
		return
	} else if err := checkIdentity(r.Context(), rep, r.Header.Get(wire.HeaderIdentity)); err != nil {
		s.failCall(w, err)
		return
	}

	client := newDuplex(ctx, w, r)
	defer client.close()
	st := s.newStreamBase(ctx, timeout)
	var reader sync.WaitGroup
	reader.Go(func() { st.serve(newTaker(st), client, cancel) })
	if _, err := io.Copy(client, st.out); err == nil { // otherwise the client has disconnected
		client.linger()
	}
	cancel()
	_ = st.out.Close()
	reader.Wait()
}

// sessionless returns an error if a stream's request has session headers. A session and sequence number identify one
// message, so a stream carries them in each line.
func sessionless(r *http.Request) error {
	if r.Header.Get(wire.HeaderSession)+r.Header.Get(wire.HeaderSequence) != "" {
		return wire.BadRequest("a stream takes session and sequence in each line, not as headers")
	}
	return nil
}

// serve reads and runs the client's lines until EOF or an error, and closes the write buffer after the last outcome.
// It calls giveUp if the connection has broken.
func (st *streamBase) serve(lines lineTaker, client io.Reader, giveUp func()) {
	defer st.out.Close()
	err := lines.takeAll(client)
	if isDisconnection(err) {
		giveUp()
	}
	st.workers.wait()

	if errors.Is(err, bufio.ErrTooLong) {
		err = fmt.Errorf("a line has more than %d bytes: send such a message as a request of its own",
			wire.MaxLineBytes)
	}
	if err != nil {
		_, _ = st.out.Write(wire.JSONLine(wire.EndLine{End: err.Error()}))
	}
}

// isDisconnection reports whether an error from reading a stream means that its client is gone.
func isDisconnection(err error) bool {
	return errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET)
}

// leading returns the replica, or the reason why it can take no line now.
func (st *streamBase) leading() (Replica, error) {
	rep, err := st.backend.Serving()
	if err == nil && !rep.IsLeader() {
		err = wire.ErrNotLeader
	}
	return rep, err
}
