package httpapi

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// serveWatches starts a leader and a follower whose polls may hold the given number of files.
func serveWatches(t *testing.T, files int64) (leader, follower *Server) {
	one := &fakeNode{id: "n1", leader: "n1", did: wideInterface, reply: codec.JSONReply{Text: []byte("7")}.Append(nil),
		queueBytes: maxWatchArg + 1}
	leader = serve(t, one)
	follower = serve(t, &fakeNode{id: "n2", leader: "n1", peers: one.peers})
	leader.polls.files, follower.polls.files = files, files
	return leader, follower
}

func TestResponsesToPolls(t *testing.T) {
	leader, follower := serveWatches(t, 100)
	for _, tc := range []struct {
		target, body string
		code         int
		want         string
	}{
		{target: "Fill", code: 200, want: `{"outcome":"ok","result":7,"token":"`},
		{target: "Fill?seen=x&wait=1ms", code: 200, want: `{"outcome":"unchanged","token":"x"}`},
		{target: "Put", code: 400, want: "Put is an update: only a query can be watched"},
		{target: "Gone", code: 404, want: "has no method"},
		{target: "Fill?wait=soon", code: 400, want: `wait is \"soon\"`},
		{target: "Fill?consistency=stale", code: 400, want: "a watch is always linearizable"},
		{target: "Fill", body: strings.Repeat(" ", maxWatchArg+1), code: 413, want: "a watch may take at most 16384"},
		{target: "Fill?arg=" + strings.Repeat("1", maxWatchArg+1), code: 413, want: "a watch may take at most 16384"},
	} {
		for _, s := range []*Server{leader, follower} {
			response, body := postBody(t, s, "/v2/json/app/watch/"+tc.target, tc.body)
			if response.StatusCode != tc.code || !strings.Contains(body, tc.want) {
				t.Errorf("%.40s at %s: got %d %s", tc.target, s.cfg.ID, response.StatusCode, body)
			}
		}
	}

	// A wait that outlasts the request's time still gets a response.
	_, body := postBody(t, leader, "/v2/json/app/watch/Fill?seen=x&wait=1h", "", "Lockstep-Timeout", "3s")
	if !strings.Contains(body, "unchanged") {
		t.Errorf("got %s", body)
	}
}

// holdPolls makes n polls wait at s, until the function that it returns is called.
func holdPolls(t *testing.T, s *Server, n int) (end func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var polls sync.WaitGroup
	for range n {
		before, _ := s.PollFiles()
		polls.Go(func() {
			r, _ := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+s.Addr()+"/v2/json/app/watch/Fill?seen=x&wait=1m",
				strings.NewReader("["+strings.Repeat(" ", maxWatchArg/4)+"]"))
			if response, err := (&http.Client{Transport: &http.Transport{}}).Do(r); err == nil {
				response.Body.Close()
				t.Errorf("a poll has ended with %s", response.Status)
			}
		})
		awaitPollFiles(t, s, func(held int64) bool { return held > before })
	}
	return func() {
		cancel()
		polls.Wait()
	}
}

func awaitPollFiles(t *testing.T, s *Server, isReached func(held int64) bool) {
	for held, _ := s.PollFiles(); !isReached(held) && !t.Failed(); held, _ = s.PollFiles() {
		ctxwait.Sleep(t.Context(), time.Millisecond)
	}
}

func TestLimitOfPolls(t *testing.T) {
	leader, follower := serveWatches(t, 20)
	for s, limit := range map[*Server]int{leader: 18, follower: 9} {
		end := holdPolls(t, s, limit)
		response, body := postBody(t, s, "/v2/json/app/watch/Fill", "")
		if response.StatusCode != 429 || response.Header.Get(headerWatchLimit) == "" || !strings.Contains(body, "ulimit -n") {
			t.Errorf("a new watch at %s: got %d %s", s.cfg.ID, response.StatusCode, body)
		}

		// The waiting arguments together exceed Config.QueueBytes.
		for _, path := range []string{"watch/Fill?seen=x&wait=1ms", "query/Fill", "update/Put"} {
			if response, body := postBody(t, s, "/v2/json/app/"+path, "[]"); response.StatusCode != 200 {
				t.Errorf("%s at %s: got %s", path, s.cfg.ID, body)
			}
		}

		end()
		awaitPollFiles(t, s, func(held int64) bool { return held == 0 })
		awaitPollFiles(t, leader, func(held int64) bool { return held == 0 })
	}
}

func TestARunningWatchGoesOnWithoutAPlace(t *testing.T) {
	for _, atFollower := range []bool{false, true} {
		leader, follower := serveWatches(t, 100)
		s := leader
		if atFollower {
			s = follower
		}
		s.polls.files = 0

		for seen, want := range map[string]int{"outdated": http.StatusOK, "x": http.StatusTooManyRequests} {
			response, body := postBody(t, s, "/v2/json/app/watch/Fill?wait=1h&seen="+seen, "[]")
			if response.StatusCode != want || response.Header.Get(headerWatchLimit) != "" {
				t.Errorf("%s at %s: got %d %s %v", seen, s.cfg.ID, response.StatusCode, body, response.Header)
			}
		}
	}
}

func TestAPollWithoutALeaderTakesOnePlace(t *testing.T) {
	s := serve(t, &fakeNode{id: "n2"})
	s.polls.files = 1
	if response, body := postBody(t, s, "/v2/json/app/watch/Fill", "[]"); response.StatusCode != 503 {
		t.Errorf("got %d %s", response.StatusCode, body)
	}
}

func TestAWatchThatItsClientEndsIsNoFailure(t *testing.T) {
	leader, follower := serveWatches(t, 20)
	for _, s := range []*Server{leader, follower} {
		holdPolls(t, s, 1)()
		awaitPollFiles(t, s, func(held int64) bool { return held == 0 })

		if !s.cfg.Metrics.Requests.DeleteLabelValues(watchName, "done") {
			t.Errorf("%s has counted no poll as done", s.cfg.ID)
		}
	}
}

// Each watch of a burst gets its first answer before any sends a second poll.
func TestAConnectionKeepsItsPlace(t *testing.T) {
	leader, _ := serveWatches(t, 10)
	poll := func(client *http.Client) int {
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+leader.Addr()+"/v2/json/app/watch/Fill", nil)
		code, _, _ := wire.Exchange(client, r)
		return code
	}

	var admitted []*http.Client
	for range 9 {
		admitted = append(admitted, &http.Client{Transport: &http.Transport{}})
		poll(admitted[len(admitted)-1])
	}

	// The places must not expire, however slow this test is.
	leader.polls.mu.Lock()
	kept := 0
	for _, p := range leader.polls.idle {
		if p.expiry.Stop() {
			kept++
		}
	}
	leader.polls.mu.Unlock()
	if kept == 0 {
		t.Fatal("no connection has kept its place")
	}
	end := holdPolls(t, leader, 9-kept)

	// The second is a client that follows a cursor.
	if late, next := poll(&http.Client{Transport: &http.Transport{}}), poll(admitted[8]); late != 429 || next != 200 {
		t.Errorf("a new connection gets %d, and an admitted one %d", late, next)
	}

	end()
	for _, client := range admitted {
		client.CloseIdleConnections()
	}
	awaitPollFiles(t, leader, func(held int64) bool { return held == 0 })
}
