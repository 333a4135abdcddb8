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
)

// relay passes a request to the handler through net/http's own transport and server, and the response back. That takes
// no virtual time. It returns the error that follows the response's body, which is io.EOF if that is whole.
func (c *connection) relay(request *http.Request) error {
	near, far := net.Pipe()
	defer context.AfterFunc(c.ctx, func() { _ = near.Close() })()
	defer near.Close()
	c.listen(far)

	transport := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return near, nil }}
	request.URL.Scheme = "http"
	request.URL.Host = request.Host
	request.RequestURI = ""
	response, err := transport.RoundTrip(request)
	if err != nil {
		return ErrReset
	}

	c.header = response.Header
	c.relayed = response
	c.trailer = http.Header{}
	c.WriteHeader(response.StatusCode)

	end := c.relayBody(response.Body)
	maps.Copy(c.trailer, response.Trailer)
	return end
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

// listen serves one connection until it is closed.
func (c *connection) listen(conn net.Conn) {
	server := &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			defer func() {
				if p := recover(); p != nil {
					c.server.handlePanic(p)
					panic(http.ErrAbortHandler)
				}
			}()
			c.server.Handler.ServeHTTP(w, r)
		}),
		BaseContext: func(net.Listener) context.Context { return c.ctx },
		ErrorLog:    log.New(io.Discard, "", 0), // it would print in every run
		Protocols:   new(http.Protocols),
	}
	server.Protocols.SetHTTP1(true)
	_ = server.Serve(&singleListener{conn: serverConn{conn}}) // it ends at the second Accept, and the connection goes on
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

// serverConn gives a pipe the address of a client, which handlers may parse.
type serverConn struct{ net.Conn }

func (serverConn) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(remoteAddr))
}
