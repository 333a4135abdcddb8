package simhttp

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync"
	"syscall"

	"golang.org/x/net/http/httpguts"
)

// The errors of TCP.
var (
	ErrRefused error = &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	ErrReset   error = &net.OpError{Op: "read", Net: "tcp", Err: syscall.ECONNRESET}
)

// Leg is a part of an exchange.
type Leg int

const (
	// Request and Response are the heads, with their bodies unless those are streamed. Response has no data.
	Request Leg = iota
	Response
	// RequestChunk and ResponseChunk are the later parts of streamed bodies. The end of a body has no data.
	RequestChunk
	ResponseChunk
)

// Path is the way of one exchange. Its methods must return soon after their context has ended.
type Path interface {
	// Connect returns the server, or the error of a request that is not sent. body is nil if it is streamed.
	// A queued request goes on after its client has left, as one that waits in a proxy does.
	Connect(ctx context.Context, body []byte) (to *Server, queued bool, err error)
	// Cross lets the travel time of a leg pass. If that is zero, the order of goroutines decides whether a response is
	// streamed. An error resets the connection. The chunks of both directions may cross concurrently.
	Cross(ctx context.Context, leg Leg, data []byte) error
}

// exchange is the client's side of a request.
type exchange struct {
	request *http.Request
	path    Path
	// body is the request's, and closeBody closes the original once. isStreamed is set if its length is unknown.
	body       []byte
	closeBody  func()
	isStreamed bool
	// ctx ends when the client has left or the connection is reset.
	ctx    context.Context
	hangUp context.CancelFunc
}

// Send does the work of an http.RoundTripper.
func Send(r *http.Request, path Path) (*http.Response, error) {
	x := &exchange{request: r, path: path, closeBody: func() {}}
	if r.Body != nil {
		x.closeBody = sync.OnceFunc(func() { _ = r.Body.Close() }) // net/http ignores this error too
	}

	response, err := x.send()
	if err != nil {
		x.closeBody()
		return nil, x.explain(err)
	}
	return response, nil
}

// IsStreamed reports whether the body of a response of Send crosses the path when it is read. Otherwise it is in memory.
func IsStreamed(r *http.Response) bool {
	_, isStreamed := r.Body.(*streamedBody)
	return isStreamed
}

// explain returns the cause of a failure: the end of the request's context, or else err.
func (x *exchange) explain(err error) error { return cmp.Or(context.Cause(x.request.Context()), err) }

func (x *exchange) send() (*http.Response, error) {
	caller := x.request.Context()
	if err := checkHeader(x.request.Header); err != nil {
		return nil, err
	}
	if err := x.readBody(); err != nil {
		return nil, err
	}
	to, queued, err := x.connect()
	if err != nil {
		return nil, err
	}
	if !queued {
		x.ctx, x.hangUp = context.WithCancel(caller)
		return x.deliver(to)
	}

	x.ctx, x.hangUp = context.WithCancel(context.WithoutCancel(caller))
	var response *http.Response
	delivered := make(chan error, 1)
	go func() {
		var err error
		response, err = x.deliver(to)
		context.AfterFunc(caller, x.hangUp)
		delivered <- err
	}()

	select {
	case err := <-delivered:
		return response, err
	case <-caller.Done():
		return nil, caller.Err()
	}
}

// checkHeader returns an error for a header that http.Transport refuses to send.
func checkHeader(header http.Header) error {
	for name, values := range header {
		if !httpguts.ValidHeaderFieldName(name) {
			return fmt.Errorf("net/http: invalid header field name %q", name)
		}
		if slices.ContainsFunc(values, func(v string) bool { return !httpguts.ValidHeaderFieldValue(v) }) {
			return fmt.Errorf("net/http: invalid header field value for %q", name)
		}
	}
	return nil
}

// readBody reads the request's body if its length is known.
func (x *exchange) readBody() (err error) {
	r := x.request
	if r.Body == nil || r.Body == http.NoBody {
		return nil
	}
	if r.ContentLength <= 0 {
		x.isStreamed = true
		return nil
	}

	defer x.closeBody()
	x.body, err = io.ReadAll(r.Body)
	if err == nil && int64(len(x.body)) != r.ContentLength {
		err = fmt.Errorf("http: ContentLength=%d with Body length %d", r.ContentLength, len(x.body))
	}
	return err
}

// connect calls Path.Connect, and the hooks of the request's trace.
func (x *exchange) connect() (to *Server, queued bool, err error) {
	ctx := x.request.Context()
	trace := cmp.Or(httptrace.ContextClientTrace(ctx), &httptrace.ClientTrace{})
	if trace.GetConn != nil {
		trace.GetConn(x.request.URL.Host)
	}

	if err := ctx.Err(); err != nil {
		return nil, false, err
	}
	if to, queued, err = x.path.Connect(ctx, x.body); err != nil {
		return nil, false, err
	}

	if trace.GotConn != nil {
		trace.GotConn(httptrace.GotConnInfo{Conn: addresses{}})
	}
	if trace.WroteHeaders != nil {
		trace.WroteHeaders()
	}
	if trace.WroteRequest != nil && !x.isStreamed {
		trace.WroteRequest(httptrace.WroteRequestInfo{})
	}
	return to, queued, nil
}

// addresses is the connection that a trace gets. Tracing libraries ask for its addresses; no trace may use the rest.
type addresses struct{ net.Conn }

func (addresses) LocalAddr() net.Addr  { return &net.TCPAddr{} }
func (addresses) RemoteAddr() net.Addr { return &net.TCPAddr{} }

// deliver carries the request to the server, and the head of its response back.
func (x *exchange) deliver(to *Server) (_ *http.Response, err error) {
	defer func() {
		if err != nil {
			x.hangUp()
		}
	}()
	if err := x.path.Cross(x.ctx, Request, x.body); err != nil {
		return nil, err
	}

	c := to.accept(x.ctx)
	length := int64(len(x.body))
	if x.isStreamed {
		length = -1
		go x.pump(c)
	} else {
		c.in.data.Write(x.body)
		c.in.finish(io.EOF)
	}
	if r := c.incoming(x.request, length); !x.isStreamed && to.IsInline != nil && to.IsInline(r.URL.Path) {
		c.serveInline(r)
	} else {
		go c.serve(r)
	}

	select {
	case <-c.headSent:
	case <-c.ctx.Done():
	}
	if x.ctx.Err() != nil {
		return nil, ErrReset
	}
	if err := x.path.Cross(x.ctx, Response, nil); err != nil {
		return nil, err
	}

	select {
	case <-c.headSent:
		return x.response(c), nil
	default:
		return nil, ErrReset
	}
}

// pump carries a streamed request body.
func (x *exchange) pump(c *connection) {
	defer x.closeBody()
	defer context.AfterFunc(c.ctx, x.closeBody)() // that ends a blocked Read

	buffer := make([]byte, 64<<10)
	for {
		n, end := x.request.Body.Read(buffer)
		err := c.ctx.Err()
		if err == nil {
			err = x.path.Cross(c.ctx, RequestChunk, buffer[:n])
		}
		if err == nil {
			err = c.in.write(buffer[:n], streamWindow)
		}

		switch {
		case c.ctx.Err() != nil: // the handler has answered without the rest, and the client must get that
			return
		case err != nil || (end != nil && end != io.EOF):
			x.hangUp()
			return
		case end != nil:
			c.in.finish(end)
			return
		}
	}
}

// response returns the response whose head has arrived. A handler that does not wait has returned by then, if time
// has passed.
func (x *exchange) response(c *connection) *http.Response {
	r := &http.Response{StatusCode: c.code, Status: fmt.Sprint(c.code, " ", http.StatusText(c.code)), Proto: "HTTP/1.1",
		ProtoMajor: 1, ProtoMinor: 1, Header: canonical(c.head), Request: x.request}

	c.out.mu.Lock()
	isWhole := c.out.end == io.EOF
	c.out.mu.Unlock()
	if isWhole {
		data, _ := c.out.take()
		r.ContentLength = int64(len(data))
		r.Body = io.NopCloser(bytes.NewReader(data))
		x.hangUp()
	} else {
		r.ContentLength = -1
		r.Body = &streamedBody{exchange: x, from: c.out}
	}

	if c.relayed != nil {
		r.ContentLength = c.relayed.ContentLength
		r.Uncompressed = c.relayed.Uncompressed
		r.Trailer = c.trailer
	}
	return r
}

// streamedBody is the body of a response whose handler still runs. Close may be called during a Read.
type streamedBody struct {
	*exchange
	from *pipe
	// arrived is the unread part of the last chunk, and end the error that follows it.
	arrived []byte
	end     error
}

func (b *streamedBody) Read(p []byte) (int, error) {
	for len(b.arrived) == 0 && b.end == nil {
		b.receive()
	}
	if len(b.arrived) == 0 {
		return 0, b.end
	}
	n := copy(p, b.arrived)
	b.arrived = b.arrived[n:]
	return n, nil
}

// receive waits for the next chunk.
func (b *streamedBody) receive() {
	broken := b.from.awaitData()
	data, end := b.from.take()
	end = cmp.Or(end, broken)

	if b.ctx.Err() != nil || b.path.Cross(b.ctx, ResponseChunk, data) != nil {
		data, end = nil, ErrReset
	}
	if end != nil {
		b.hangUp()
	}
	if end != nil && end != io.EOF {
		end = b.explain(end)
	}
	b.arrived, b.end = data, end
}

func (b *streamedBody) Close() error {
	b.hangUp()
	return nil
}
