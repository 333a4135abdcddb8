package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/node/callline"
)

const okBody = `{"outcome":"ok","result":1,"session":1,"status":"replied"}`

// streamingReplica is a transport that offers streams, in virtual time. The test plays the replica's side of them.
type streamingReplica struct {
	t      *testing.T
	client *Client
	opened chan *peerStream

	// refusals is the number of streams that are still to be refused, and padding lengthens single responses.
	refusals, padding atomic.Int32
	singles, asks     atomic.Int32
	sequence          atomic.Value // of the last single request
}

// peerStream is the replica's side of a stream.
type peerStream struct {
	request  *http.Request
	outcomes *io.PipeWriter
}

func (*streamingReplica) AwaitLockstepCaller() {}

func (s *streamingReplica) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	if !callline.IsStream(r) {
		s.singles.Add(1)
		s.sequence.Store(r.Header.Get("Lockstep-Sequence"))
		callline.Offer(w, r)
		fmt.Fprint(w, okBody, strings.Repeat(" ", int(s.padding.Load())))
		return w.Result(), nil
	}

	// While the client is being closed, calls that leave their stream can still ask for another.
	if err := r.Context().Err(); err != nil {
		return nil, err
	}

	s.asks.Add(1)
	if s.refusals.Add(-1) >= 0 {
		w.WriteHeader(http.StatusNotFound)
		return w.Result(), nil
	}
	body, outcomes := io.Pipe()
	context.AfterFunc(r.Context(), func() { outcomes.CloseWithError(r.Context().Err()) })
	s.opened <- &peerStream{request: r, outcomes: outcomes}
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{"Content-Type": {callline.ContentType}},
		Body: body}, nil
}

func withStreamingReplica(t *testing.T, f func(*streamingReplica)) {
	synctest.Test(t, func(t *testing.T) {
		s := &streamingReplica{t: t, opened: make(chan *peerStream, 1)}
		s.client = newClient(t, Config{URLs: []string{"http://a"}, HTTPClient: &http.Client{Transport: s}})
		defer s.client.Close()
		f(s)
	})
}

// start begins an update, and returns when it waits or has ended.
func (s *streamingReplica) start(ctx context.Context, arg string) <-chan error {
	done := make(chan error, 1)
	go func() { done <- s.client.Update(ctx, "Put", []any{&arg}, new(int)) }()
	synctest.Wait()
	return done
}

// expectSingle checks that an update goes alone.
func (s *streamingReplica) expectSingle(arg string) {
	s.t.Helper()
	if done := s.start(s.t.Context(), arg); len(done) == 0 || <-done != nil {
		s.t.Fatal("the call has not gone alone")
	}
}

// open makes calls until the client opens a stream.
func (s *streamingReplica) open() *peerStream {
	s.t.Helper()
	for i := 0; i < 2*streamAfter && len(s.opened) == 0; i++ {
		s.expectSingle("")
	}
	if len(s.opened) == 0 {
		s.t.Fatal("the client opens no stream")
	}
	return <-s.opened
}

// read returns the client's next line, which must be the only one.
func (s *streamingReplica) read(p *peerStream) callline.Call {
	s.t.Helper()
	text := make([]byte, 1000)
	n, err := p.request.Body.Read(text)
	call, invalid := callline.ParseCall([]byte(strings.TrimSuffix(string(text[:n]), "\n")))
	if err := errors.Join(err, invalid); err != nil {
		s.t.Fatalf("%q: %v", text[:n], err)
	}
	return call
}

func (p *peerStream) answer(id uint64, status int, body string) {
	_, _ = p.outcomes.Write((&callline.Outcome{ID: id, Status: status, Body: []byte(body)}).Append(nil))
	synctest.Wait()
}

func (p *peerStream) isClosed() bool {
	synctest.Wait()
	return p.request.Context().Err() != nil
}

func TestResponsesReachTheirCallsInAnyOrder(t *testing.T) {
	withStreamingReplica(t, func(s *streamingReplica) {
		p := s.open()
		slow := s.start(s.t.Context(), "slow")
		first := s.read(p)
		quick := s.start(s.t.Context(), "quick")
		second := s.read(p)
		const target = "app/update/Put?errors=names&error_as&exact=1"
		if first.Target != target || string(first.Args) != `["slow"]` || first.Session != 1 {
			t.Errorf("the line is %+v", first)
		}

		p.answer(second.ID, 422, responses["error"].body)
		checkOutcome(t, <-quick, errBusy)
		p.answer(first.ID, 500, responses["panic"].body)
		checkOutcome(t, <-slow, ErrPanic)
	})
}

// One call has been written when the stream ends, and one has not. Then the caller's context ends.
func TestEndOfAStream(t *testing.T) {
	for name, tc := range map[string]struct {
		end func(p *peerStream, id uint64)
		// written is the result of the written call; the other is always sent again at once.
		written error
	}{
		"broken":     {end: func(p *peerStream, _ uint64) { p.outcomes.Close() }, written: ErrUnknown},
		"invalid":    {end: func(p *peerStream, _ uint64) { fmt.Fprintln(p.outcomes, "<html>") }, written: ErrUnknown},
		"unknown ID": {end: func(p *peerStream, _ uint64) { p.answer(200, 200, okBody) }, written: ErrUnknown},
		"ended":      {end: func(p *peerStream, _ uint64) { fmt.Fprintln(p.outcomes, `{"end":"stopping"}`) }},
	} {
		t.Run(name, func(t *testing.T) {
			withStreamingReplica(t, func(s *streamingReplica) {
				p := s.open()
				ctx, cancel := context.WithTimeout(s.t.Context(), firstPause/2)
				defer cancel()
				written := s.start(ctx, "")
				line := s.read(p)
				unwritten := s.start(ctx, "")

				tc.end(p, line.ID)
				checkOutcome(t, <-written, tc.written)
				checkOutcome(t, <-unwritten, nil)
				if !p.isClosed() {
					t.Error("the stream is open")
				}
			})
		})
	}
}

func TestARetryAfterAStreamHasTheSameSequenceNumber(t *testing.T) {
	for name, end := range map[string]func(*peerStream, uint64){
		"broken":    func(p *peerStream, _ uint64) { p.outcomes.Close() },
		"not taken": func(p *peerStream, id uint64) { p.answer(id, callline.NotTaken, responses["no-leader"].body) },
		"silent":    func(*peerStream, uint64) {},
	} {
		t.Run(name, func(t *testing.T) {
			withStreamingReplica(t, func(s *streamingReplica) {
				p := s.open()
				done := s.start(s.t.Context(), "")
				line := s.read(p)
				end(p, line.ID)
				if err := <-done; err != nil || s.sequence.Load() != fmt.Sprint(line.Sequence) || !p.isClosed() {
					t.Errorf("got %v, and the number %v after %d", err, s.sequence.Load(), line.Sequence)
				}
			})
		})
	}
}

func TestACanceledCallIsWithdrawn(t *testing.T) {
	withStreamingReplica(t, func(s *streamingReplica) {
		p := s.open()
		ctx, cancel := context.WithCancel(s.t.Context())
		written := s.start(ctx, "")
		line := s.read(p)
		unwritten := s.start(ctx, "")

		cancel()
		checkOutcome(t, <-written, ErrUnknown)
		checkOutcome(t, <-unwritten, ErrRefused)
		if got := s.read(p); !got.IsCancel || got.ID != line.ID {
			t.Errorf("the next line is %+v", got)
		}

		// The ID is taken until the replica has answered.
		next := s.start(s.t.Context(), "")
		id := s.read(p).ID
		p.answer(line.ID, 500, responses["panic"].body)
		p.answer(id, 200, okBody)
		checkOutcome(t, <-next, nil)
	})
}

// A stream without responses may be dead, so it gets no more calls. But it stays open for those that it has.
func TestAQuietStreamIsRetired(t *testing.T) {
	withStreamingReplica(t, func(s *streamingReplica) {
		idle := s.open()
		time.Sleep(time.Second)
		if !idle.isClosed() {
			t.Fatal("an idle stream is open")
		}

		p := s.open()
		slow := s.start(s.t.Context(), "")
		line := s.read(p)
		time.Sleep(time.Second)
		s.expectSingle("")
		p.answer(line.ID, 200, okBody)
		checkOutcome(t, <-slow, nil)
		if !p.isClosed() {
			t.Error("a retired stream is open")
		}
	})
}

func TestCloseEndsTheStream(t *testing.T) {
	withStreamingReplica(t, func(s *streamingReplica) {
		p := s.open()
		done := s.start(s.t.Context(), "")
		s.read(p)
		s.client.Close()
		checkOutcome(t, <-done, ErrUnknown)
		synctest.Wait()
		if _, err := p.request.Body.Read(make([]byte, 1)); !p.isClosed() || err == nil {
			t.Error("the stream is open")
		}
	})
}

func TestCallsThatGoAlone(t *testing.T) {
	withStreamingReplica(t, func(s *streamingReplica) {
		p := s.open()
		s.expectSingle(strings.Repeat("x", largeBody))

		// A method with large results returns to the stream after a small one.
		done := s.start(s.t.Context(), "")
		p.answer(s.read(p).ID, 200, okBody+strings.Repeat(" ", largeBody))
		checkOutcome(t, <-done, nil)
		s.padding.Store(largeBody)
		s.expectSingle("")
		s.padding.Store(0)
		s.expectSingle("")

		for range callline.Window {
			if done := s.start(s.t.Context(), ""); len(done) > 0 {
				t.Fatal("a call has gone alone")
			}
		}
		s.expectSingle("")
	})
}

func TestWhenAStreamIsOpened(t *testing.T) {
	withStreamingReplica(t, func(s *streamingReplica) {
		s.refusals.Store(1000)
		callFor := func(period, pause time.Duration) (asks int32) {
			for range period / pause {
				s.expectSingle("")
				time.Sleep(pause)
			}
			return s.asks.Swap(0)
		}
		if asks := callFor(time.Minute, time.Second); asks != 0 {
			t.Errorf("rare calls have asked for %d streams", asks)
		}
		if asks := callFor(time.Minute, 100*time.Millisecond); asks != 6 {
			t.Errorf("got %d requests for a stream, want those after 0, 1, 3, 7, 15 and 31 s", asks)
		}
	})
}

// Each stream uses up a connection.
func TestShortBurstsStopOpeningStreams(t *testing.T) {
	withStreamingReplica(t, func(s *streamingReplica) {
		for range 60 {
			for range 8 {
				if len(s.opened) == 0 {
					s.expectSingle("")
				}
			}
			time.Sleep(time.Second)
			if len(s.opened) > 0 {
				<-s.opened
			}
		}
		if asks := s.asks.Load(); asks != 2 {
			t.Errorf("got %d streams, want those after 4 and after 8 responses", asks)
		}
	})
}

type wrapper struct{ http.RoundTripper }

func (wrapper) AcceptsLockstepProbes() {}

func TestTransportsThatStream(t *testing.T) {
	traced := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{})
	if streamTransport(t.Context(), &http.Client{}) == nil || streamTransport(traced, &http.Client{}) != nil {
		t.Error("the default transport must stream, except for a traced call")
	}
	for name, client := range map[string]*http.Client{
		"a wrapper":             {Transport: wrapper{http.DefaultTransport}},
		"Timeout":               {Timeout: time.Minute},
		"MaxConnsPerHost":       {Transport: &http.Transport{MaxConnsPerHost: 1}},
		"ResponseHeaderTimeout": {Transport: &http.Transport{ResponseHeaderTimeout: time.Minute}},
	} {
		if streamTransport(t.Context(), client) != nil {
			t.Errorf("a client with %s streams", name)
		}
	}
}

// A user's test may count or fail calls in a proxy. One that copies every header and buffers bodies gets a request for
// a stream, which must not hold up a call or stay open.
func TestProxiesSeeEachCall(t *testing.T) {
	const calls = 40
	answer := func(w http.ResponseWriter, r *http.Request) {
		callline.Offer(w, r)
		fmt.Fprint(w, okBody)
	}
	replica := httptest.NewServer(http.HandlerFunc(answer))
	defer replica.Close()
	address, _ := url.Parse(replica.URL)

	for name, tc := range map[string]struct {
		proxy   http.HandlerFunc
		streams int32
	}{
		"ReverseProxy": {proxy: httputil.NewSingleHostReverseProxy(address).ServeHTTP},
		"buffering": {streams: 1, proxy: func(w http.ResponseWriter, r *http.Request) {
			if _, err := io.ReadAll(r.Body); err == nil {
				answer(w, r)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			var singles, streams atomic.Int32
			var open sync.WaitGroup
			open.Add(int(tc.streams))
			proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if !callline.IsStream(r) {
					singles.Add(1)
				} else if streams.Add(1) <= tc.streams {
					defer open.Done()
				}
				tc.proxy(w, r)
			}))
			defer proxy.Close()
			c := newClient(t, Config{URLs: []string{proxy.URL}})
			defer c.Close()

			made := int32(0)
			for ; made < calls || streams.Load() < tc.streams; made++ {
				if err := c.Query(t.Context(), "Get", nil, new(int)); err != nil {
					t.Fatal(err)
				}
			}
			open.Wait()
			if singles.Load() != made || (tc.streams == 0 && streams.Load() > 0) {
				t.Errorf("the proxy has seen %d of %d calls, and %d streams", singles.Load(), made, streams.Load())
			}
		})
	}
}
