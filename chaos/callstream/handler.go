package callstream

import (
	"context"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/simhttp"
	"github.com/lockstep-raft/lockstep/node/callline"
)

// SplitFor returns a handler for net/http's server that passes the lines of streams to next as requests, and any other
// request unchanged. It offers streams in place of the replicas, whose own offers no proxy passes on.
func SplitFor(next http.Handler) http.Handler {
	split := func(r *http.Request) (*http.Response, error) { return Split(r.Context(), r, senderTo(next)) }
	streams := &httputil.ReverseProxy{
		Rewrite:       func(*httputil.ProxyRequest) {},
		Transport:     Sender(split),
		FlushInterval: -1,
		ErrorLog:      log.New(io.Discard, "", 0), // broken connections are expected
		ErrorHandler:  func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !callline.IsStream(r) {
			callline.Offer(w, r)
			next.ServeHTTP(w, r)
			return
		}

		connection := http.NewResponseController(w)
		_ = connection.EnableFullDuplex()     // HTTP/1 always supports it
		w.Header().Set("Connection", "close") // the body may be left unfinished
		body := &serverBody{from: r.Body, connection: connection}
		defer body.Close()
		r.Body = body
		streams.ServeHTTP(w, r)
	})
}

// serverBody is the body of a stream's request. net/http reads on to its end before it breaks the connection, and a
// client that waits for responses never sends that end. A read deadline prevents that, but net/http clears it if a Read
// is still under way.
type serverBody struct {
	from       io.Reader
	connection *http.ResponseController

	closing  sync.Once
	mu       sync.Mutex // held during a Read
	isClosed bool
}

func (b *serverBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.isClosed {
		return 0, http.ErrBodyReadAfterClose
	}
	return b.from.Read(p)
}

// Close makes all reads of the connection fail, and waits for a Read that is under way.
func (b *serverBody) Close() error {
	b.closing.Do(func() {
		_ = b.connection.SetReadDeadline(time.Now()) // it fails only if the connection is closed
		b.mu.Lock()
		defer b.mu.Unlock()
		b.isClosed = true
	})
	return nil
}

// senderTo returns a Sender that calls a handler. A handler that aborts gives no response.
func senderTo(handler http.Handler) Sender {
	return func(r *http.Request) (_ *http.Response, err error) {
		defer func() {
			if p := recover(); p == http.ErrAbortHandler {
				err = simhttp.ErrReset
			} else if p != nil {
				panic(p)
			}
		}()
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, r)
		return w.Result(), nil
	}
}

// JoinFor returns a handler for a simhttp.Server that passes the requests that Split has made of lines to a replica's
// handler in streams, until life ends, and any other request unchanged.
func JoinFor(life context.Context, replica http.Handler) http.Handler {
	path := localPath{&simhttp.Server{Handler: replica, Life: life}}
	joiner := NewJoiner(life, Sender(func(r *http.Request) (*http.Response, error) { return simhttp.Send(r, path) }))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !IsLine(r) {
			replica.ServeHTTP(w, r)
			return
		}

		response, err := joiner.RoundTrip(r)
		if err != nil {
			panic(http.ErrAbortHandler)
		}
		defer response.Body.Close()
		maps.Copy(w.Header(), response.Header)
		w.WriteHeader(response.StatusCode)
		if _, err := io.Copy(w, response.Body); err != nil {
			panic(http.ErrAbortHandler)
		}
	})
}

// localPath is a simhttp.Path without delays or faults. A delay would depend on which lines share a chunk, and so on
// the order of goroutines.
type localPath struct{ to *simhttp.Server }

func (p localPath) Connect(context.Context, []byte) (_ *simhttp.Server, queued bool, _ error) {
	return p.to, false, nil
}

func (localPath) Cross(context.Context, simhttp.Leg, []byte) error { return nil }
