package client

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// scripted returns a client of a replica that gives the responses in turn. Each is "STATUS BODY".
func scripted(t *testing.T, script ...string) (_ *Client, seen *[]string) {
	var mu sync.Mutex
	seen = &[]string{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		var code int
		status, body, _ := strings.Cut(script[len(*seen)], " ")
		*seen = append(*seen, r.URL.Query().Get("seen"))

		if _, _ = fmt.Sscan(status, &code); strings.Contains(body, "too many watches") {
			w.Header().Set("Lockstep-Watch-Limit", "9")
		}
		w.WriteHeader(code)
		fmt.Fprint(w, body)
	}))
	t.Cleanup(server.Close)
	return newClient(t, Config{URLs: []string{server.URL}}), seen
}

func watchInts(ctx context.Context, c *Client) (answers iter.Seq2[int, error]) {
	c.Watch(ctx, "M", []any{}, 1, &answers)
	return answers
}

func TestAnswersOfAWatch(t *testing.T) {
	const (
		first   = `200 {"outcome":"ok","result":1,"token":"a+","status":"replied"}`
		tooMany = `429 {"outcome":"refused","error":"too many watches"}`
		deleted = `404 {"outcome":"refused","error":"there is no program"}`
	)
	for name, tc := range map[string]struct {
		script     []string
		want, seen string
	}{
		"failures of the program are answers": {script: []string{first, `200 {"outcome":"unchanged","token":"a+"}`,
			`422 {"outcome":"error","error":"busy","token":"b","status":"replied"}`,
			`500 {"outcome":"panic","error":"boom","token":"c","status":"trapped"}`,
			`409 {"outcome":"refused","error":"stopped","token":"d","status":"refused"}`, first, deleted},
			want: "1 <nil>|0 busy|0 M: the method panicked: boom|0 M: the call did not run: stopped|1 <nil>|" +
				"0 M: the call did not run: there is no program|", seen: " a+ a+ b c d a+"},
		"a running watch outlasts elections and the limit": {
			script: []string{first, `503 {"outcome":"refused","error":"no leader"}`, tooMany, deleted},
			want:   "1 <nil>|0 M: the call did not run: there is no program|", seen: " a+ a+ a+"},
		"a result of another type": {script: []string{strings.Replace(first, ":1,", ":null,", 1)},
			want: "0 M: the result is lost: the method has returned no int: generate the client again|"},
		"a new watch meets the limit": {script: []string{tooMany}, want: "0 M: the call did not run: too many watches|"},
	} {
		c, seen := scripted(t, tc.script...)
		got := ""
		for n, err := range watchInts(t.Context(), c) {
			got += fmt.Sprint(n, " ", err, "|")
		}
		if got != tc.want || strings.Join(*seen, " ") != tc.seen {
			t.Errorf("%s: got %q after the tokens %q", name, got, *seen)
		}
	}
}

func TestSeveralResultsAreAStruct(t *testing.T) {
	type pair struct {
		Name string
		N    int
	}
	c, _ := scripted(t, `200 {"outcome":"ok","result":["a",2],"token":"a","status":"replied"}`)
	var answers iter.Seq2[pair, error]
	c.Watch(t.Context(), "M", []any{}, 2, &answers)
	answers(func(got pair, err error) bool {
		if got != (pair{"a", 2}) || err != nil {
			t.Errorf("got %v, %v", got, err)
		}
		return false
	})
}

// watchFor runs a watch, and checks that the end of its context is its only error.
func (s scenario) watchFor(d time.Duration) {
	ctx, cancel := context.WithTimeout(s.t.Context(), d)
	defer cancel()
	var errs []error
	for _, err := range watchInts(ctx, s.client) {
		errs = append(errs, err)
	}
	if len(errs) != 2 || errs[0] != nil || !errors.Is(errs[1], context.DeadlineExceeded) {
		s.t.Errorf("got the errors %v", errs)
	}
}

func TestPollsFindTheLeaderWithoutProbes(t *testing.T) {
	for _, isProbed := range []bool{false, true} {
		runScenario(t, "bca", isProbed, func(s scenario) {
			s.watchFor(30 * time.Second)
			if calls, probes := s.take(); calls != "bcaaaaa" || probes != "" {
				t.Errorf("polls at %s, probes at %q", calls, probes)
			}
		})
	}
}

func TestAnOverduePollLeavesAFrozenReplica(t *testing.T) {
	for isProbed, bound := range map[bool]time.Duration{true: quietTime + probeTimeout, false: firstTimeout} {
		runScenario(t, "abc", isProbed, func(s scenario) {
			time.AfterFunc(time.Second, func() { s.set(func() { s.faults["a"], s.leader = "frozen", "B" }) })
			s.watchFor(2*longestPollWait + bound + time.Second)
			if calls, _ := s.take(); calls != "aaab" {
				t.Errorf("with probes %t: polls at %s", isProbed, calls)
			}
		})
	}
}

func TestPollsLeaveAFrozenReplicaWithTheCalls(t *testing.T) {
	runScenario(t, "abc", true, func(s scenario) {
		s.set(func() { s.delay = 2 * time.Second })
		var watcher sync.WaitGroup
		watcher.Go(func() { s.watchFor(7 * time.Second) })
		time.Sleep(3 * time.Second)

		s.set(func() { s.faults["a"], s.leader, s.delay = "frozen", "B", time.Millisecond })
		s.expect(1, "aaabb")
		watcher.Wait()
	})
}

func TestARunningWatchOutlastsALimit(t *testing.T) {
	runScenario(t, "a", true, func(s scenario) {
		for at, fault := range map[time.Duration]string{1: "full", 40: ""} {
			time.AfterFunc(at*time.Second, func() { s.set(func() { s.faults["a"] = fault }) })
		}
		s.watchFor(time.Minute)
	})
}

func TestABurstOfWatchesTakesTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dials atomic.Int32
		hanging := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
			dials.Add(1)
			time.Sleep(time.Second)
			return nil, errors.New("no route")
		}}
		c := newClient(t, Config{URLs: []string{"http://a"}, HTTPClient: &http.Client{Transport: hanging}})

		var watchers sync.WaitGroup
		for range 1000 {
			watchers.Go(func() {
				for range watchInts(t.Context(), c) {
				}
			})
		}
		if synctest.Wait(); dials.Load() != maxFirstPolls {
			t.Errorf("%d connections at once", dials.Load())
		}
		c.Close()
		watchers.Wait()
		time.Sleep(time.Second)
	})
}

// More polls wait than the client may make calls, and longer than the user's limits allow.
func TestPollsTakeNothingFromCalls(t *testing.T) {
	const watches = maxCalls + 1
	for name, user := range map[string]*http.Client{
		"default": nil,
		"limited": {Timeout: time.Hour, Transport: &http.Transport{MaxConnsPerHost: 1, ResponseHeaderTimeout: time.Hour}},
	} {
		t.Run(name, func(t *testing.T) {
			var waiting, connections sync.WaitGroup
			waiting.Add(watches)
			server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Query().Has("seen") {
					_, _ = r.Body.Read(make([]byte, 100)) // only then does net/http notice a disconnection
					waiting.Done()
					<-r.Context().Done()
				}
				fmt.Fprint(w, `{"outcome":"ok","result":1,"token":"t","status":"replied"}`)
			}))
			server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
				connections.Add(map[http.ConnState]int{http.StateNew: 1, http.StateClosed: -1}[state])
			}
			server.Start()
			defer server.Close()

			c := newClient(t, Config{URLs: []string{server.URL}, HTTPClient: user})
			var watchers sync.WaitGroup
			for range watches {
				watchers.Go(func() {
					for _, err := range watchInts(t.Context(), c) {
						if err != nil && !errors.Is(err, errClientClosed) {
							t.Error(err)
						}
					}
				})
			}
			waiting.Wait()
			if err := c.Query(t.Context(), "M", []any{}); err != nil {
				t.Error(err)
			}

			c.Close()
			c.http.CloseIdleConnections()
			watchers.Wait()
			connections.Wait()
		})
	}
}
