package simhttp

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"runtime/debug"
	"time"
)

const (
	// flushBytes is the size of the buffer of net/http's server, which sends a response without waiting for a Flush.
	flushBytes = 4 << 10
	// A writer waits while streamWindow bytes are unread. A response that its handler does not flush gets the larger
	// replyWindow, so that it crosses its Path in one piece.
	streamWindow, replyWindow = 1 << 20, 128 << 20
	// remoteAddr is from the range for documentation.
	remoteAddr = "192.0.2.1:1024"
)

// Server is a handler that listens until Life ends. Its fields must not change once it has got a request.
type Server struct {
	Handler http.Handler
	Life    context.Context
	// Gate, unless it is nil, blocks while the server's process stands still. It reports false if done is closed first.
	Gate func(done <-chan struct{}) bool
	// Panicked, unless it is nil, is called on the goroutine of a handler that panics. Without it, the process ends.
	Panicked func(value any)
	// IsReal puts net/http's transport and server before the handler. A user's handler needs that: it may break any rule
	// of theirs. Lockstep's own handlers are spared the cost.
	IsReal bool
	// IsInline, unless it is nil, selects the paths whose handler runs on the client's goroutine, which is much cheaper.
	// Such a handler must not flush, and must return soon after its context has ended.
	IsInline func(path string) bool
}

// handlePanic is called with the value of a handler's panic.
func (s *Server) handlePanic(value any) {
	switch {
	case value == http.ErrAbortHandler:
	case s.Panicked != nil:
		s.Panicked(value)
	default:
		panic(value)
	}
}

type senderKey struct{}

// WithSender names the sender of the requests that have the returned context. A handler's context has the name too.
func WithSender(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, senderKey{}, name)
}

// Sender returns the name that WithSender has set, or "".
func Sender(ctx context.Context) string {
	name, _ := ctx.Value(senderKey{}).(string)
	return name
}

// connection is the server's side of one exchange, and the handler's http.ResponseWriter.
type connection struct {
	server *Server
	// ctx is the handler's context. close ends it, and breaks both pipes.
	ctx     context.Context
	close   context.CancelFunc
	in, out *pipe
	// leaveClient keeps the client's end from ending ctx. It reports false if that is too late.
	leaveClient func() bool

	// The other fields belong to the handler's goroutine. The client may read code and head once headSent is closed.
	header, head http.Header
	code         int
	headSent     chan struct{}
	hasSentHead  bool
	isHead       bool   // the request's method is HEAD
	pending      []byte // written, and not yet in out
	isStream     bool   // the handler has called Flush
	// relayed is the response of a real server, or nil. The client may read its head like head, and trailer after the body.
	relayed *http.Response
	trailer http.Header
}

// accept returns a connection that ends with client or with the server's life.
func (s *Server) accept(client context.Context) *connection {
	c := &connection{server: s, header: http.Header{}, headSent: make(chan struct{})}
	ctx, cancel := context.WithCancel(WithSender(s.Life, Sender(client)))
	c.leaveClient = context.AfterFunc(client, cancel)

	c.ctx = ctx
	c.close = func() {
		c.leaveClient()
		cancel()
	}
	c.in = newPipe(ctx.Done())
	c.out = newPipe(ctx.Done())
	return c
}

// incoming returns a client's request as a server would parse it. length is that of the body, or -1.
func (c *connection) incoming(r *http.Request, length int64) *http.Request {
	target := *r.URL
	target.Scheme, target.Host, target.User, target.Fragment = "", "", nil, ""
	target.Path = cmp.Or(target.Path, "/")

	in := &http.Request{Method: cmp.Or(r.Method, http.MethodGet), URL: &target, RequestURI: target.RequestURI(),
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: canonical(r.Header), Body: io.NopCloser(c.in),
		ContentLength: length, Host: cmp.Or(r.Host, r.URL.Host), RemoteAddr: remoteAddr}
	if length == 0 {
		in.Body = http.NoBody
	}
	return in.WithContext(c.ctx)
}

// canonical returns a copy of a header as its receiver would have it.
func canonical(header http.Header) http.Header {
	parsed := http.Header{}
	for name, values := range header {
		for _, value := range values {
			parsed.Add(name, value)
		}
	}
	return parsed
}

// serve runs the handler. Unless that returns, the client gets a reset.
func (c *connection) serve(r *http.Request) {
	defer c.close()
	defer func() {
		if p := recover(); p != nil {
			c.server.handlePanic(p)
		}
	}()
	if !c.passGate() {
		return
	}

	if c.server.IsReal {
		c.relay(r)
		return
	}

	c.isHead = r.Method == http.MethodHead
	c.server.Handler.ServeHTTP(c, r)
	if c.send() == nil {
		c.out.finish(io.EOF)
	}
}

// serveInline is serve on the client's goroutine. A panic still ends the process: the client must not recover it.
func (c *connection) serveInline(r *http.Request) {
	defer func() {
		if p := recover(); p != nil {
			text := fmt.Sprintf("%v\n%s", p, debug.Stack())
			go func() { panic(text) }()
			select {}
		}
	}()
	c.serve(r)
}

// passGate waits while the server stands still, and reports whether the connection is still open.
func (c *connection) passGate() bool {
	gate := c.server.Gate
	return (gate == nil || gate(c.ctx.Done())) && c.ctx.Err() == nil
}

// send passes the head and the pending bytes to the client.
func (c *connection) send() error {
	c.WriteHeader(http.StatusOK)
	if !c.passGate() {
		return ErrReset
	}

	data := c.pending
	c.pending = nil
	if _, typed := c.head["Content-Type"]; !c.hasSentHead && !typed && len(data) > 0 {
		c.head.Set("Content-Type", http.DetectContentType(data))
	}
	if c.isHead {
		data = nil
	}

	window := replyWindow
	if c.isStream {
		window = streamWindow
	}
	if err := c.out.write(data, window); err != nil {
		c.close()
		return err
	}

	if !c.hasSentHead {
		c.hasSentHead = true
		close(c.headSent)
	}
	return nil
}

func (c *connection) Header() http.Header { return c.header }

func (c *connection) WriteHeader(code int) {
	if c.code == 0 && code >= http.StatusOK {
		c.code = code
		c.head = c.header.Clone()
	}
}

func (c *connection) Write(p []byte) (int, error) {
	c.WriteHeader(http.StatusOK)
	if len(p) > 0 && (c.code == http.StatusNoContent || c.code == http.StatusNotModified) {
		return 0, http.ErrBodyNotAllowed
	}

	c.pending = append(c.pending, p...)
	if len(c.pending) >= flushBytes {
		if err := c.send(); err != nil {
			return 0, err
		}
	}
	return len(p), nil
}

// Flush implements http.Flusher. As in net/http, the next Write or the context reports a broken connection.
func (c *connection) Flush() { _ = c.FlushError() }

// The remaining methods are those that http.ResponseController looks for.

func (c *connection) FlushError() error {
	c.isStream = true
	return c.send()
}

func (c *connection) EnableFullDuplex() error { return nil }

func (c *connection) SetReadDeadline(t time.Time) error {
	c.in.update(func() { c.in.readDeadline = t })
	return nil
}

func (c *connection) SetWriteDeadline(t time.Time) error {
	c.out.update(func() { c.out.writeDeadline = t })
	return nil
}
