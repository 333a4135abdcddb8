package client

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/node/callline"
)

// network connects the real transport of a client to a replica, in virtual time.
type network struct {
	t         *testing.T
	client    *Client
	transport *http.Transport
	accepted  chan net.Conn
	ended     context.Context

	// A connection of an earlier era passes nothing and stays open, as after a NAT has lost its table.
	era atomic.Int32
	// rate limits each connection's bytes a second from the replica, unless it is 0.
	rate atomic.Int64
	// answer returns the status and the body for a call. It may sleep.
	answer func(ctx context.Context, path string) (int, string)

	mu       sync.Mutex
	requests []string // the paths of the calls that have arrived, after "stream " if they were streamed
}

// withNetwork runs f with a client whose URLs, one for each host, all lead to one replica.
func withNetwork(t *testing.T, hosts string, f func(*network)) {
	synctest.Test(t, func(t *testing.T) {
		ended, end := context.WithCancel(t.Context())
		n := &network{t: t, accepted: make(chan net.Conn), ended: ended, answer: usualAnswer}
		n.transport = &http.Transport{DialContext: n.dial, MaxIdleConnsPerHost: 100}
		config := Config{HTTPClient: &http.Client{Transport: n.transport}}
		for _, host := range hosts {
			config.URLs = append(config.URLs, "http://"+string(host))
		}
		n.client = newClient(t, config)

		server := &http.Server{Handler: n, Protocols: &http.Protocols{}}
		server.Protocols.SetHTTP1(true)
		server.Protocols.SetUnencryptedHTTP2(true)
		go server.Serve(n)
		defer func() {
			n.client.Close()
			end()
			time.Sleep(time.Hour)
		}()
		f(n)
	})
}

var largeResult = fmt.Sprintf(`{"outcome":"ok","result":%q,"token":"t","status":"replied"}`, strings.Repeat("x", 200_000))

// usualAnswer holds a poll for its wait, and answers the method Large with 200 KB.
func usualAnswer(ctx context.Context, path string) (int, string) {
	if _, wait, isPoll := strings.Cut(path, "&seen=t&wait="); isPoll {
		d, _ := time.ParseDuration(wait)
		_ = sleepFor(ctx, d)
		return http.StatusOK, `{"outcome":"unchanged","token":"t"}`
	}

	time.Sleep(time.Millisecond)
	if strings.Contains(path, "/Large") {
		return http.StatusOK, largeResult
	}
	return http.StatusOK, `{"outcome":"ok","result":1,"session":1,"token":"t","status":"replied"}`
}

func (n *network) Accept() (net.Conn, error) {
	select {
	case conn := <-n.accepted:
		return conn, nil
	case <-n.ended.Done():
		return nil, net.ErrClosed
	}
}

func (n *network) Close() error   { return nil }
func (n *network) Addr() net.Addr { return &net.TCPAddr{} }

func (n *network) dial(context.Context, string, string) (net.Conn, error) {
	client, near := net.Pipe()
	far, server := net.Pipe()
	context.AfterFunc(n.ended, func() {
		near.Close()
		far.Close()
	})
	go n.pass(near, far, n.era.Load(), new(atomic.Int64))
	go n.pass(far, near, n.era.Load(), &n.rate)

	select {
	case n.accepted <- server:
		return client, nil
	case <-n.ended.Done():
		return nil, net.ErrClosed
	}
}

// pass carries one direction of a connection. Its buffer is large, as that of a kernel is.
func (n *network) pass(from, to net.Conn, era int32, rate *atomic.Int64) {
	packets := make(chan []byte, 1000)
	go func() {
		defer close(packets)
		for {
			packet := make([]byte, 1000)
			length, err := from.Read(packet)
			if err != nil {
				return
			}
			packets <- packet[:length]
		}
	}()

	for packet := range packets {
		if rate := rate.Load(); rate > 0 {
			time.Sleep(time.Duration(len(packet)) * time.Second / time.Duration(rate))
		}
		if era == n.era.Load() {
			_, _ = to.Write(packet)
		}
	}
	if era == n.era.Load() {
		to.Close()
	}
}

func (n *network) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Lockstep-Node", "A")
	w.Header().Set("Lockstep-Leader", "A")
	if callline.IsStream(r) {
		n.serveStream(w, r)
	} else if r.Method == http.MethodPost {
		_, _ = io.Copy(io.Discard, r.Body)
		code, body := n.serve(r.Context(), r.URL.RequestURI())
		callline.Offer(w, r)
		w.WriteHeader(code)
		fmt.Fprint(w, body)
	}
}

func (n *network) serveStream(w http.ResponseWriter, r *http.Request) {
	connection := http.NewResponseController(w)
	_ = connection.EnableFullDuplex()
	w.Header().Set("Content-Type", callline.ContentType)
	_ = connection.Flush()

	for lines := bufio.NewScanner(r.Body); lines.Scan(); {
		if call, _ := callline.ParseCall(lines.Bytes()); !call.IsCancel {
			code, body := n.serve(r.Context(), "stream "+call.Target)
			_, _ = w.Write((&callline.Outcome{ID: call.ID, Status: code, Body: []byte(body)}).Append(nil))
			_ = connection.Flush()
		}
	}
}

func (n *network) serve(ctx context.Context, path string) (int, string) {
	n.mu.Lock()
	n.requests = append(n.requests, path)
	n.mu.Unlock()
	return n.answer(ctx, path)
}

// count returns the number of calls so far whose paths contain text.
func (n *network) count(text string) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return strings.Count(strings.Join(n.requests, "\n"), text)
}

// call makes a call with a timeout. kind is update, query, or watch for the first answer of one.
func (n *network) call(kind, method string, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(n.t.Context(), timeout)
	defer cancel()
	switch kind {
	case "update":
		return n.client.Update(ctx, method, nil)
	case "query":
		return n.client.Query(ctx, method, nil)
	}
	return WatchJSON(ctx, n.client, method, nil, func(Answer) bool { return false })
}

// burst makes concurrent calls that must succeed.
func (n *network) burst(calls int, kind string, timeout time.Duration) {
	var done sync.WaitGroup
	for range calls {
		done.Go(func() { checkOutcome(n.t, n.call(kind, "M", timeout), nil) })
	}
	done.Wait()
}

func (n *network) openStream() {
	for n.count("stream ") == 0 {
		n.burst(1, "update", time.Second)
	}
}

func (n *network) useHTTP2() {
	n.transport.Protocols = &http.Protocols{}
	n.transport.Protocols.SetUnencryptedHTTP2(true)
}

func TestCallsGetPastDeadConnections(t *testing.T) {
	for name, warmUp := range map[string]func(n *network, kind string){
		"one connection":   func(n *network, kind string) { n.burst(1, kind, time.Second) },
		"many connections": func(n *network, kind string) { n.burst(32, kind, time.Second); time.Sleep(time.Second / 2) },
		"a stream":         func(n *network, _ string) { n.openStream() },
		"HTTP/2":           func(n *network, kind string) { n.useHTTP2(); n.burst(1, kind, time.Second) },
	} {
		for _, kind := range []string{"update", "query", "watch"} {
			for _, hosts := range []string{"a", "abc"} {
				t.Run(name+"/"+kind+"/"+hosts, func(t *testing.T) {
					withNetwork(t, hosts, func(n *network) {
						warmUp(n, kind)
						n.era.Add(1)
						n.burst(8, kind, 3*time.Second)
						n.burst(32, kind, time.Second)
					})
				})
			}
		}
	}
}

func TestImpatientCallersDropDeadConnections(t *testing.T) {
	for _, isHTTP2 := range []bool{false, true} {
		withNetwork(t, "a", func(n *network) {
			if isHTTP2 {
				n.useHTTP2()
			}
			n.burst(32, "query", time.Second)
			time.Sleep(time.Second)
			n.era.Add(1)

			// Their calls overlap, so a shared connection is never idle.
			var done sync.WaitGroup
			for range 6 {
				done.Go(func() { _ = n.call("query", "M", 300*time.Millisecond) })
				time.Sleep(100 * time.Millisecond)
			}
			n.burst(8, "query", 300*time.Millisecond)
			done.Wait()
		})
	}
}

// watchCounter starts watches of a counter. seen has the last value of each.
func (n *network) watchCounter(counter *atomic.Int32, watches int) (seen []atomic.Int32) {
	n.answer = func(ctx context.Context, path string) (int, string) {
		address, _ := url.Parse(path)
		token := address.Query().Get("seen")
		wait, _ := time.ParseDuration(address.Query().Get("wait"))
		for end := time.Now().Add(wait); token == fmt.Sprint(counter.Load()); {
			if time.Until(end) <= 0 || sleepFor(ctx, min(time.Until(end), 50*time.Millisecond)) != nil {
				return http.StatusOK, `{"outcome":"unchanged"}`
			}
		}
		return http.StatusOK, fmt.Sprintf(`{"outcome":"ok","result":%d,"token":"%[1]d","status":"replied"}`, counter.Load())
	}

	seen = make([]atomic.Int32, watches)
	for i := range seen {
		go func() {
			for value := range watchInts(n.t.Context(), n.client) {
				seen[i].Store(int32(value))
			}
		}()
	}
	return seen
}

func TestWaitingWatchesLeaveDeadConnections(t *testing.T) {
	for _, hosts := range []string{"a", "abc"} {
		for _, watches := range []int{1, 5} {
			withNetwork(t, hosts, func(n *network) {
				var counter atomic.Int32
				seen := n.watchCounter(&counter, watches)

				// The connections die at each phase of a poll, also of the first on a new connection.
				for pause := 10 * time.Millisecond; pause < 2*shortPollWait; pause += 200 * time.Millisecond {
					time.Sleep(pause)
					n.era.Add(1)
					want := counter.Add(1)
					time.Sleep(3 * time.Second)
					for i := range seen {
						if seen[i].Load() != want {
							t.Fatalf("hosts %s: watch %d of %d has missed change %d", hosts, i+1, watches, want)
						}
					}
				}
			})
		}
	}
}

func TestOnlyOneIdleWatchPollsOften(t *testing.T) {
	const watches, idle = 20, 10 * longestPollWait
	withNetwork(t, "a", func(n *network) {
		n.watchCounter(new(atomic.Int32), watches)
		time.Sleep(idle)
		if got, most := n.count("seen="), int(watches*(idle/longestPollWait+1)+idle/shortPollWait); got > most {
			t.Errorf("%d polls, want at most %d", got, most)
		}
	})
}

// An overloaded replica must not get each call twice.
func TestSlowCallsGetOneHedgeAtATime(t *testing.T) {
	withNetwork(t, "a", func(n *network) {
		n.burst(32, "query", time.Second)
		time.Sleep(time.Second)

		// The stall ends for all at once, and the hedge is answered first.
		end := time.Now().Add(5 * time.Second)
		n.answer = func(ctx context.Context, path string) (int, string) {
			time.Sleep(time.Until(end) + time.Until(end)/100)
			return usualAnswer(ctx, path)
		}
		n.burst(32, "query", 6*time.Second)
		if got := n.count("/M"); got != 2*32+1 {
			t.Errorf("the replica has got %d calls", got)
		}
	})
}

func TestALargeArgumentHasTimeForItsUpload(t *testing.T) {
	withNetwork(t, "a", func(n *network) {
		n.burst(1, "query", time.Second)
		n.answer = func(ctx context.Context, path string) (int, string) {
			time.Sleep(15 * time.Second)
			return usualAnswer(ctx, path)
		}
		err := n.client.Query(n.ended, "Upload", []any{new(strings.Repeat("x", 1_500_000))})
		if err != nil || n.count("/Upload") != 1 {
			t.Errorf("got %v after %d requests", err, n.count("/Upload"))
		}
	})
}

// The first request and the hedge of an update get different responses.
func TestOutcomeOfAHedgedUpdate(t *testing.T) {
	type step struct {
		response string
		after    time.Duration
	}
	for name, test := range map[string]struct {
		first, hedge step
		want         error
	}{
		"only the first has the result": {first: step{"ok", 5 * time.Second}, hedge: step{"ran", 0}},
		"only the hedge has the result": {first: step{"ran", 3 * time.Second}, hedge: step{"ok", 3 * time.Second}},
		"the hedge is refused":          {first: step{"ok", 5 * time.Second}, hedge: step{"forbidden", 0}},
		"both are refused": {first: step{"forbidden", 3 * time.Second}, hedge: step{"forbidden", 0},
			want: ErrRefused},
		"the hedge may have run": {first: step{"forbidden", 3 * time.Second}, hedge: step{"unknown", 0},
			want: ErrUnknown},
		"the session expires after the hedge": {first: step{"expired", 3 * time.Second}, hedge: step{"ran", 0},
			want: ErrUnknown},
	} {
		t.Run(name, func(t *testing.T) {
			withNetwork(t, "a", func(n *network) {
				n.burst(1, "update", time.Second)
				steps := make(chan step, 2)
				steps <- test.first
				steps <- test.hedge
				n.answer = func(context.Context, string) (int, string) {
					s := <-steps
					time.Sleep(s.after)
					return responses[s.response].code, responses[s.response].body
				}
				checkOutcome(t, n.call("update", "M", time.Minute), test.want)
			})
		})
	}
}

func TestAnArrivingAnswerIsNotStartedAgain(t *testing.T) {
	for _, kind := range []string{"update", "query", "watch"} {
		for _, isStreamed := range []bool{false, true} {
			withNetwork(t, "abc", func(n *network) {
				if n.burst(1, kind, time.Second); isStreamed {
					n.openStream()
				}

				// The link is so full that probes fail.
				n.client.router.probe = func(http.RoundTripper, *replica) (http.Header, error) {
					time.Sleep(probeTimeout)
					return nil, errors.New("no answer")
				}
				n.client.watchTimeout = 5 * time.Second
				n.rate.Store(5000)
				if err := n.call(kind, "Large", 45*time.Second); err != nil || n.count("/Large") != 1 {
					t.Errorf("%s: got %v after the requests %q", kind, err, n.requests)
				}
			})
		}
	}
}

func TestAStalledAnswerIsStartedAgain(t *testing.T) {
	withNetwork(t, "a", func(n *network) {
		n.rate.Store(100_000)
		time.AfterFunc(time.Second, func() { n.era.Add(1) })
		checkOutcome(t, n.call("query", "Large", firstTimeout+4*time.Second), nil)
	})
}

// A slow method's hedge must not take half of the bandwidth from its answer.
func TestOnlyOneCopyOfALargeAnswerIsRead(t *testing.T) {
	withNetwork(t, "a", func(n *network) {
		n.burst(1, "query", time.Second)
		var answered atomic.Int32
		n.answer = func(ctx context.Context, path string) (int, string) {
			if sleepFor(ctx, 4*time.Second) == nil {
				answered.Add(1)
			}
			return usualAnswer(ctx, path)
		}
		n.rate.Store(20_000)
		if err := n.call("query", "Large", time.Minute); err != nil || n.count("/Large") != 2 || answered.Load() != 1 {
			t.Errorf("got %v, and %d answers to %q", err, answered.Load(), n.requests)
		}
	})
}

func TestASmallCallPassesALargeAnswerInItsStream(t *testing.T) {
	for _, kind := range []string{"update", "query"} {
		withNetwork(t, "a", func(n *network) {
			n.openStream()
			n.rate.Store(20_000)
			var large sync.WaitGroup
			large.Go(func() { checkOutcome(t, n.call("update", "Large", time.Minute), nil) })
			time.Sleep(10 * time.Millisecond)

			checkOutcome(t, n.call(kind, "Small", time.Second), nil)
			large.Wait()
			if n.count("stream app/"+kind+"/Small") != 1 || n.count("/Large") != 1 {
				t.Errorf("the replica has got %q", n.requests)
			}
		})
	}
}

// A slow call shares a live connection with the others.
func TestABusyStreamIsNotTested(t *testing.T) {
	withNetwork(t, "a", func(n *network) {
		n.openStream()
		n.answer = func(ctx context.Context, path string) (int, string) {
			time.Sleep(100 * time.Millisecond)
			return usualAnswer(ctx, path)
		}
		n.burst(50, "query", time.Minute)
		if got := n.count("query/M"); got != 50 {
			t.Errorf("the replica has got %d calls", got)
		}
	})
}
