package callstream

import (
	"context"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"

	"github.com/lockstep-raft/lockstep/internal/harness/simhttp"
	"github.com/lockstep-raft/lockstep/internal/replica/callline"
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

		_ = http.NewResponseController(w).EnableFullDuplex() // HTTP/1 always supports it
		w.Header().Set("Connection", "close")                // the body may be left unfinished
		r.Body = io.NopCloser(r.Body)                        // closing it would wait for its end
		streams.ServeHTTP(w, r)
	})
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
