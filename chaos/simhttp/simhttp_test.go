package simhttp

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
)

// testPath takes a second for each leg. It is also an http.RoundTripper.
type testPath struct {
	to     *Server
	queued bool
	// resets is the leg that fails, if it is not 0.
	resets Leg
}

func pathTo(ctx context.Context, f http.HandlerFunc) *testPath {
	return &testPath{to: &Server{Handler: f, Life: ctx}}
}

func (p *testPath) RoundTrip(r *http.Request) (*http.Response, error) { return Send(r, p) }

func (p *testPath) Connect(context.Context, []byte) (*Server, bool, error) {
	if p.to == nil {
		return nil, false, ErrRefused
	}
	return p.to, p.queued, nil
}

func (p *testPath) Cross(ctx context.Context, leg Leg, _ []byte) error {
	if !ctxwait.Sleep(ctx, time.Second) || (leg != 0 && leg == p.resets) {
		return ErrReset
	}
	return nil
}

func (p *testPath) post(ctx context.Context, body io.Reader) (*http.Response, error) {
	r, _ := http.NewRequestWithContext(ctx, "POST", "http://host/", body)
	return p.RoundTrip(r)
}

// describe returns what a client can see of an exchange.
func describe(client *http.Client, verb, url string, body io.Reader, inDetail bool) string {
	request, _ := http.NewRequest(verb, url, body)
	request.Host = "host"
	request.Header["x-lower"] = []string{"sent"}
	r, err := client.Do(request)
	if err != nil {
		return "no response"
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	seen := fmt.Sprintf("%s %q %q %d %.200q %v", r.Status, r.Header["Content-Type"], r.Header["X-Reply"], len(text), text, err != nil)
	if inDetail {
		seen += fmt.Sprint(" ", r.ContentLength, r.Trailer, err)
	}
	return seen
}

// carelessHandlers rely on, or break, rules that only a real server has.
var carelessHandlers = map[string]http.HandlerFunc{
	"short": func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "10")
		fmt.Fprint(w, "abc")
	},
	"long": func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "2")
		fmt.Fprint(w, "abcdef")
	},
	"headers": func(w http.ResponseWriter, r *http.Request) {
		_, _, err := net.SplitHostPort(r.RemoteAddr)
		fmt.Fprint(w, r.Header, r.TransferEncoding, err)
	},
	"read after a flush": func(w http.ResponseWriter, r *http.Request) {
		w.(http.Flusher).Flush()
		body, err := io.ReadAll(r.Body)
		fmt.Fprint(w, len(body), err)
	},
	"status 0": func(w http.ResponseWriter, _ *http.Request) {
		defer func() { fmt.Fprint(w, recover()) }()
		w.WriteHeader(0)
	},
	"trailer": func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Trailer", "Sum")
		fmt.Fprint(w, "body")
		w.Header().Set("Sum", "7")
	},
}

func TestInvalidHeaderIsNotSent(t *testing.T) {
	r, _ := http.NewRequest("GET", "http://127.0.0.1:0/", nil)
	r.Header.Set("Authorization", "token\n")
	_, want := new(http.Transport).RoundTrip(r) // it dials only after the check
	if _, err := new(testPath).RoundTrip(r); fmt.Sprint(err) != want.Error() {
		t.Errorf("got %v, want %v", err, want)
	}
}

func TestBehavesLikeNetHTTP(t *testing.T) {
	handlers := map[string]http.HandlerFunc{
		"empty": func(http.ResponseWriter, *http.Request) {},
		"request": func(w http.ResponseWriter, r *http.Request) {
			body, err := io.ReadAll(r.Body)
			fmt.Fprintln(w, r.Method, r.URL, r.RequestURI, r.Host, r.Header["X-Lower"], r.ContentLength, string(body), err)
		},
		"late header": func(w http.ResponseWriter, _ *http.Request) {
			w.Header()["x-reply"] = []string{"early"}
			w.WriteHeader(http.StatusTeapot)
			w.Header().Set("X-Reply", "late")
			fmt.Fprint(w, "<html>")
		},
		"no content": func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusNoContent)
			fmt.Fprint(w, "body")
		},
		"large": func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, strings.Repeat("a", 3*streamWindow)) },
		"abort": func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, "unsent")
			panic(http.ErrAbortHandler)
		},
		"abort after a flush": func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, "sent")
			w.(http.Flusher).Flush()
			panic(http.ErrAbortHandler)
		},
	}
	bodies := map[string]func() io.Reader{
		"GET":  func() io.Reader { return nil },
		"HEAD": func() io.Reader { return nil },
		"POST": func() io.Reader { return strings.NewReader("known") },
		"PUT":  func() io.Reader { return io.MultiReader(strings.NewReader("streamed")) },
	}

	maps.Copy(handlers, carelessHandlers)

	for name, handler := range handlers {
		server := httptest.NewServer(handler)
		defer server.Close()
		for verb, body := range bodies {
			if verb == "HEAD" && strings.HasPrefix(name, "abort") { // its client does not wait for the body
				continue
			}
			const path = "/a%2Fb?c=d#e"
			for _, isReal := range []bool{true, false} {
				if !isReal && carelessHandlers[name] != nil {
					continue
				}

				want := describe(server.Client(), verb, server.URL+path, body(), isReal)
				synctest.Test(t, func(t *testing.T) {
					to := pathTo(t.Context(), handler)
					to.to.IsReal = isReal
					if got := describe(&http.Client{Transport: to}, verb, "http://host"+path, body(), isReal); got != want {
						t.Errorf("%s, %s, real %t:\n got %s\nwant %s", name, verb, isReal, got, want)
					}
				})
			}
		}
	}
}

func TestTraceTellsARefusalFromAnUnknownOutcome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		connected := false
		ctx := httptrace.WithClientTrace(t.Context(),
			&httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected = true }})
		if _, err := new(testPath).post(ctx, nil); err != ErrRefused || connected {
			t.Errorf("without a server: %v, connected %t", err, connected)
		}

		p := pathTo(t.Context(), func(_ http.ResponseWriter, r *http.Request) {
			if httptrace.ContextClientTrace(r.Context()) != nil || Sender(r.Context()) != "alice" {
				t.Error("the handler has the client's trace, or lacks its name")
			}
		})
		p.resets = Response
		if _, err := p.post(WithSender(ctx, "alice"), nil); err != ErrReset || !connected {
			t.Errorf("with a lost reply: %v, connected %t", err, connected)
		}
	})
}

func TestOnlyAQueuedRequestOutlivesItsClient(t *testing.T) {
	for _, queued := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			var ran atomic.Bool
			p := pathTo(t.Context(), func(w http.ResponseWriter, r *http.Request) {
				wasOpen := r.Context().Err() == nil
				w.(http.Flusher).Flush()
				<-r.Context().Done() // no client reads this stream
				ran.Store(wasOpen)
			})
			p.queued = queued
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			defer cancel()

			_, err := p.post(ctx, nil)
			time.Sleep(time.Minute)
			if err != context.DeadlineExceeded || ran.Load() != queued {
				t.Errorf("queued %t: got %v, and ran %t", queued, err, ran.Load())
			}
		})
	}
}

// Each way to end a stream must end its handler too, or the bubble would not end.
func TestEndsOfAStream(t *testing.T) {
	type ends struct {
		path         *testPath
		body         io.Closer
		leave, crash func()
	}
	for name, tc := range map[string]struct {
		end  func(ends)
		want error
	}{
		"the client leaves":  {end: func(e ends) { e.leave() }, want: context.Canceled},
		"the body is closed": {end: func(e ends) { e.body.Close() }, want: ErrReset},
		"the server dies":    {end: func(e ends) { e.crash() }, want: ErrReset},
		"a chunk is lost":    {end: func(e ends) { e.path.resets = ResponseChunk }, want: ErrReset},
	} {
		synctest.Test(t, func(t *testing.T) {
			life, crash := context.WithCancel(context.Background())
			ctx, leave := context.WithCancel(context.Background())
			defer crash()
			defer leave()

			var written atomic.Int64
			var returned atomic.Bool
			p := pathTo(life, func(w http.ResponseWriter, _ *http.Request) {
				for http.NewResponseController(w).Flush() == nil {
					n, _ := w.Write(make([]byte, 1000))
					written.Add(int64(n))
				}
				returned.Store(true)
			})
			r, err := p.post(ctx, nil)
			if time.Sleep(time.Hour); err != nil || written.Load() > 2*streamWindow {
				t.Fatalf("%s: got %v, and %d bytes wait for the client", name, err, written.Load())
			}

			tc.end(ends{path: p, body: r.Body, leave: leave, crash: crash})
			_, err = io.Copy(io.Discard, r.Body)
			if synctest.Wait(); err != tc.want || !returned.Load() {
				t.Errorf("%s: got %v, and the handler has returned: %t", name, err, returned.Load())
			}
		})
	}
}

func TestReadDeadlineAndEarlyResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := pathTo(t.Context(), func(w http.ResponseWriter, r *http.Request) {
			_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(time.Minute))
			_, err := io.ReadAll(r.Body)
			fmt.Fprint(w, errors.Is(err, os.ErrDeadlineExceeded))
		})
		body, send := io.Pipe()
		r, err := p.post(t.Context(), body)
		if err != nil {
			t.Fatal(err)
		}
		if text, _ := io.ReadAll(r.Body); string(text) != "true" {
			t.Errorf("the handler's read has timed out: %s", text)
		}
		if _, err := send.Write([]byte("more")); err != io.ErrClosedPipe {
			t.Errorf("the request's body is still open: %v", err)
		}
	})
}

func realPathTo(ctx context.Context, handler http.Handler) *testPath {
	return &testPath{to: &Server{Handler: handler, Life: ctx, IsReal: true}}
}

func TestHandlerGoesOnAfterAWholeResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		later := make(chan error, 1)
		r, err := realPathTo(t.Context(), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(http.StatusNoContent)
			w.(http.Flusher).Flush()
			time.Sleep(time.Minute)
			later <- r.Context().Err()
		})).post(t.Context(), nil)
		if err != nil || r.Body.Close() != nil || len(later) > 0 {
			t.Fatalf("the response has waited for the handler, or failed: %v", err)
		}
		if err := <-later; err != nil {
			t.Errorf("the handler's context has ended: %v", err)
		}
	})
}

// With net/http's own body, the timeout would wait for the reader's mutex, and virtual time would stand still.
func TestTimeoutDuringAnUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		read := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.ReadAll(r.Body) })
		body, _ := io.Pipe()
		r, err := realPathTo(t.Context(), http.TimeoutHandler(read, time.Second, "")).post(t.Context(), body)
		if err != nil || r.StatusCode != http.StatusServiceUnavailable {
			t.Errorf("got %v, %v", r, err)
		}
	})
}
