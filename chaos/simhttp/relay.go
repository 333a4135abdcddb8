package simhttp

import (
	"cmp"
	"context"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"
)

// relay passes a request to the handler through net/http's own transport and server, and the response back. That takes
// no virtual time.
func (c *connection) relay(request *http.Request) {
	near, far := net.Pipe()
	defer near.Close()
	returned := make(chan struct{})
	c.listen(far, request.ContentLength < 0, returned)

	transport := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return near, nil }}
	request.URL.Scheme = "http"
	request.URL.Host = request.Host
	request.RequestURI = ""
	if request.ContentLength < 0 {
		request.Body = io.NopCloser(strings.NewReader("?")) // see upload
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return
	}

	c.header = response.Header
	c.relayed = response
	c.trailer = http.Header{}
	c.WriteHeader(response.StatusCode)
	end := c.relayBody(response.Body)
	maps.Copy(c.trailer, response.Trailer)
	if c.ctx.Err() != nil {
		return
	}

	// After a whole response, the connection would be kept alive. So the handler keeps its context until it returns.
	isKept := end == io.EOF && c.leaveClient()
	c.out.finish(end)
	if isKept {
		select {
		case <-returned:
		case <-c.ctx.Done():
		}
	}
}

// upload is a streamed request body. net/http holds a mutex while it waits for a chunk, and a goroutine that waits for a
// mutex stops virtual time. So the chunks bypass it, and its body is one byte that only shows whether it was closed.
type upload struct {
	io.ReadCloser
	chunks   *pipe
	hasEnded bool
}

func (u *upload) Read(p []byte) (int, error) {
	if _, err := u.ReadCloser.Read(nil); err == http.ErrBodyReadAfterClose && !u.hasEnded {
		return 0, err
	}
	n, err := u.chunks.Read(p)
	u.hasEnded = err == io.EOF
	return n, err
}

// relayBody passes on the head, and each part of the body as it comes.
func (c *connection) relayBody(body io.Reader) error {
	c.isStream = true
	buffer := make([]byte, flushBytes)
	var end error
	for {
		if err := c.send(); err != nil || end != nil {
			return cmp.Or(err, end)
		}

		var n int
		n, end = body.Read(buffer)
		c.pending = buffer[:n]
	}
}

// listen serves one connection until it is closed. It closes returned when the handler has ended.
func (c *connection) listen(conn net.Conn, isStreamed bool, returned chan<- struct{}) {
	server := &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			defer close(returned)
			defer func() {
				if p := recover(); p != nil {
					c.server.handlePanic(p)
					panic(http.ErrAbortHandler)
				}
			}()

			if isStreamed {
				r = r.WithContext(r.Context()) // the server must find its own body
				r.Body = &upload{ReadCloser: r.Body, chunks: c.in}
			}
			c.server.Handler.ServeHTTP(w, r)
		}),
		BaseContext: func(net.Listener) context.Context { return c.ctx },
		ErrorLog:    log.New(io.Discard, "", 0), // it would print in every run
		Protocols:   new(http.Protocols),
	}
	server.Protocols.SetHTTP1(true)
	// Serve ends at the second Accept, and the connection goes on.
	_ = server.Serve(&singleListener{conn: serverConn{Conn: conn, owner: c, isStreamed: isStreamed}})
}

// singleListener accepts one connection, and then fails.
type singleListener struct{ conn net.Conn }

func (l *singleListener) Accept() (net.Conn, error) {
	conn := l.conn
	if conn == nil {
		return nil, net.ErrClosed
	}
	l.conn = nil
	return conn, nil
}

func (*singleListener) Close() error   { return nil }
func (*singleListener) Addr() net.Addr { return &net.TCPAddr{} }

// serverConn is the server's end of the pipe.
type serverConn struct {
	net.Conn
	owner      *connection
	isStreamed bool
}

// SetReadDeadline applies to an upload too.
func (s serverConn) SetReadDeadline(t time.Time) error {
	if s.isStreamed {
		_ = s.owner.SetReadDeadline(t) // it cannot fail
	}
	return s.Conn.SetReadDeadline(t)
}

// RemoteAddr returns an address that handlers can parse.
func (serverConn) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(remoteAddr))
}
