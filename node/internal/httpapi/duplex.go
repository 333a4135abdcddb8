package httpapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// duplex reads a request's body while the response is being written.
type duplex struct {
	ctx        context.Context // cancels reads
	w          io.Writer
	r          *http.Request
	connection *http.ResponseController

	mu     sync.Mutex // guards closed, and the deadline of reads
	closed bool
}

// newDuplex sends the response header and returns a duplex for the request. The handler must call close, and must not
// return during a Read.
func newDuplex(ctx context.Context, w http.ResponseWriter, r *http.Request) *duplex {
	d := &duplex{ctx: ctx, w: w, r: r, connection: http.NewResponseController(w)}
	_ = d.connection.EnableFullDuplex() // always supported with HTTP/1
	// Answer "Expect: 100-continue", or curl would not send the body.
	if r.Header.Get("Expect") != "" {
		w.WriteHeader(http.StatusContinue)
	}
	w.Header().Set("Content-Type", wire.StreamTypeOf(r.URL.Path))
	_, _ = d.Write(nil) // the next write fails too
	context.AfterFunc(ctx, d.close)
	return d
}

var errIdle = fmt.Errorf("no byte came for %v", wire.IdleTimeout)

// Read reads from the request's body. It fails if no data arrives within wire.IdleTimeout.
func (d *duplex) Read(p []byte) (int, error) {
	d.mu.Lock()
	if !d.closed {
		_ = d.connection.SetReadDeadline(time.Now().Add(wire.IdleTimeout))
	}
	d.mu.Unlock()
	n, err := d.r.Body.Read(p)
	switch {
	case d.ctx.Err() != nil:
		return 0, wire.ErrStopping
	case errors.Is(err, os.ErrDeadlineExceeded):
		return n, errIdle
	}
	return n, err
}

// Write writes and flushes p. It fails if that takes longer than stallTimeout.
func (d *duplex) Write(p []byte) (int, error) {
	_ = d.connection.SetWriteDeadline(time.Now().Add(stallTimeout))
	n, err := d.w.Write(p)
	return n, errors.Join(err, d.connection.Flush())
}

// linger briefly discards further input. Closing a connection with unread bytes resets it, and the client might lose
// the last lines. No other Read may be in progress.
func (d *duplex) linger() {
	defer time.AfterFunc(wire.QuietTime, d.close).Stop()
	_, _ = io.Copy(io.Discard, d)
}

// close makes pending and future reads fail. Writes get stallTimeout to finish the response.
func (d *duplex) close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.closed {
		d.closed = true
		_ = d.connection.SetReadDeadline(time.Now())
		_ = d.connection.SetWriteDeadline(time.Now().Add(stallTimeout))
	}
}
