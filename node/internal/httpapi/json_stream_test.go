package httpapi

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/node/callline"
	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// postBody returns the response to a request, which has the given pairs of headers.
func postBody(t *testing.T, s *Server, path, body string, headers ...string) (*http.Response, string) {
	t.Helper()
	r, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+s.Addr()+path, strings.NewReader(body))
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	client := &http.Client{Transport: &http.Transport{}}
	defer client.CloseIdleConnections()
	response, text, err := wire.ReadResponse(client, r)
	if err != nil {
		t.Fatal(err)
	}
	return response, string(text)
}

func TestALineGetsTheResponseOfItsRequest(t *testing.T) {
	ok := codec.JSONReply{Text: []byte(`{"a":1}`)}.Append(nil)
	const put, fill = "app/update/Put?errors=names&exact=1", "app/query/Fill"
	for name, tc := range map[string]struct {
		call  callline.Call
		args  string
		setUp func(*fakeNode)
		want  int
	}{
		"update":           {call: callline.Call{Target: put, Session: 3, Sequence: 4}, args: `["a b"]`, want: 200},
		"query":            {call: callline.Call{Target: fill}, args: "[[]]", want: 200},
		"no arguments":     {call: callline.Call{Target: "a%70p/update/%50ut"}, want: 200},
		"no such method":   {call: callline.Call{Target: "app/query/Gone"}, want: 404},
		"update as query":  {call: callline.Call{Target: "app/query/Put"}, want: 400},
		"invalid name":     {call: callline.Call{Target: strings.Repeat("a", 999) + "/update/Put"}, want: 400},
		"invalid option":   {call: callline.Call{Target: fill + "?exact=x"}, want: 400},
		"invalid JSON":     {call: callline.Call{Target: put}, args: "[1,", want: 400},
		"too deep":         {call: callline.Call{Target: put}, args: strings.Repeat("[", 20000), want: 400},
		"only a sequence":  {call: callline.Call{Target: put, Sequence: 1}, want: 400},
		"another identity": {call: callline.Call{Target: put, Session: 1, Sequence: 1, Identity: "c0"}, want: 412},
		"error": {call: callline.Call{Target: put}, want: 422, setUp: func(f *fakeNode) {
			f.reply = codec.JSONReply{Text: []byte("a\nb"), Failed: true, Sentinels: []string{"app.ErrX"}}.Append(nil)
		}},
		"over ArgBytes": {call: callline.Call{Target: put, Session: 1, Sequence: 1}, args: strings.Repeat("1", 17),
			setUp: func(f *fakeNode) { f.did = "" }, want: 413},
		"inspection": {call: callline.Call{Target: put}, setUp: func(f *fakeNode) { f.refusal = "no" }, want: 403},
		"full queue": {call: callline.Call{Target: put},
			setUp: func(f *fakeNode) { f.err = wire.Refused(wire.ErrBusy) }, want: 429},
		"unknown outcome": {call: callline.Call{Target: put},
			setUp: func(f *fakeNode) { f.err = wire.Unknown(io.EOF) }, want: 504},
		"no read index": {call: callline.Call{Target: fill},
			setUp: func(f *fakeNode) { f.err = wire.Refused(io.EOF) }, want: 503},
	} {
		t.Run(name, func(t *testing.T) {
			f := &fakeNode{id: "n1", leader: "n1", did: wideInterface, reply: ok}
			if tc.setUp != nil {
				tc.setUp(f)
			}
			leader, call := serve(t, f), tc.call
			follower := serve(t, &fakeNode{id: "n2", leader: "n1", peers: f.peers})

			single, body := postBody(t, leader, callline.Prefix+call.Target, tc.args,
				wire.HeaderIdentity, call.Identity,
				wire.HeaderSession, fmt.Sprint(call.Session), wire.HeaderSequence, fmt.Sprint(call.Sequence))
			outcome := callline.Outcome{Status: tc.want, Called: single.Header.Get(wire.HeaderCalled),
				Body: []byte(body)}
			if single.StatusCode != tc.want {
				t.Fatalf("a single request has got %d %s", single.StatusCode, body)
			}
			effects := f.recorded()

			call.Args = []byte(tc.args)
			for _, s := range []*Server{leader, follower} {
				f.calls = nil
				_, got := postBody(t, s, callline.Path, string(call.Append(nil)))
				if want := string(outcome.Append(nil)); got != want || f.recorded() != effects {
					t.Errorf("%s: got %s after %q, want %s after %q", s.cfg.ID, got, f.recorded(), want, effects)
				}
			}
		})
	}
}

func TestInvalidLinesOfCalls(t *testing.T) {
	for text, want := range map[string]string{
		"1 sessions 0 0 - \n":                                       `1 404 - {"error":"invalid target \"sessions\"`,
		`{"canister":"kv"}` + "\n":                                  `{"end":"invalid line`,
		"1 app/update/Put 1 1 - [12":                                `{"end":"the last line has no end"}`,
		strings.Repeat("1", callline.MaxLineBytes+1):                `{"end":"a line has more than`,
		"1 cancel\n2 app/update/Put 0 1 - []\n":                     `2 400 `,
		"1 app/update/Put 0 0 - " + strings.Repeat("1", 200) + "\n": `1 429 `,
	} {
		f, s := serveGo(t, nil, 100)
		if _, got := postBody(t, s, callline.Path, text); !strings.HasPrefix(got, want) || f.recorded() != "" {
			t.Errorf("%.40q: got %q after %q, want %s", text, got, f.recorded(), want)
		}
	}
}

func TestOnlyAClientThatAsksIsOfferedAStream(t *testing.T) {
	f, leader := serveGo(t, nil, 0)
	follower := serve(t, &fakeNode{id: "n2", leader: "n1", peers: f.peers})
	for _, s := range []*Server{leader, follower} {
		for ask, want := range map[string]string{"": "", "2": "", "1": callline.Header} {
			r, _ := postBody(t, s, "/v2/json/app/update/Put", "", callline.Header, ask)
			if got := r.Header.Get("Connection"); got != want {
				t.Errorf("%s has answered %q with %q", s.cfg.ID, ask, got)
			}
		}
	}
}

// stuckNode is a leader whose calls with the argument "stuck" end only with their contexts.
type stuckNode struct {
	fakeReplica
	isDeposed atomic.Bool
	stuck     chan context.Context // gets those contexts, unless it is nil
}

func (n *stuckNode) Serving() (Replica, error) { return n, nil }
func (n *stuckNode) IsLeader() bool            { return !n.isDeposed.Load() }

func (n *stuckNode) Submit(ctx context.Context, m fsm.Message) (wire.Answer, error) {
	return n.QueryLinearized(ctx, fsm.Query{Arg: m.Arg})
}

func (n *stuckNode) QueryLinearized(ctx context.Context, q fsm.Query) (wire.Answer, error) {
	if strings.Contains(string(q.Arg), "stuck") {
		if n.stuck != nil {
			n.stuck <- ctx
		}
		<-ctx.Done()
		return wire.Answer{}, wire.Refused(ctx.Err())
	}
	a := echo(codec.JSONReply{Text: []byte("1")}.Append(nil))
	a.Fuel = 1
	return a, nil
}

// chunkedHead follows the path in the head of a request.
const chunkedHead = " HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n"

func TestTheCallsOfAClientThatHasLeftAreCanceled(t *testing.T) {
	f, leader := serveGo(t, nil, 0)
	n := &stuckNode{fakeReplica: fakeReplica{f}, stuck: make(chan context.Context)}
	leader.backend = n
	leader.cfg.RequestTimeout = time.Hour
	follower := serve(t, &fakeNode{id: "n2", leader: "n1", peers: f.peers})

	const line = "1 app/update/Put 0 0 - \"stuck\"\n"
	for _, tc := range []struct {
		to        *Server
		lastChunk string
	}{{to: leader}, {to: leader, lastChunk: "0\r\n\r\n"}, {to: follower}} {
		client, err := net.Dial("tcp", tc.to.Addr())
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(client, "POST %s%s%x\r\n%s\r\n%s", callline.Path, chunkedHead, len(line), line, tc.lastChunk)

		call := <-n.stuck
		client.Close()
		<-call.Done()
	}
}

// A client that half-closes its connection without the last chunk still reads.
func TestAFollowerAnswersTheMessagesOfAnUnfinishedBody(t *testing.T) {
	f := &fakeNode{id: "n1", leader: "n1"}
	serve(t, f)
	client, err := net.Dial("tcp", serve(t, &fakeNode{id: "n2", leader: "n1", peers: f.peers}).Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()

	const line = `{"canister":"kv","method":"put"}` + "\n"
	fmt.Fprintf(client, "POST %s%s%x\r\n%s\r\n", wire.StreamPath, chunkedHead, len(line), line)
	_ = client.(*net.TCPConn).CloseWrite()
	if got, _ := io.ReadAll(client); !strings.Contains(string(got), `"replied"`) {
		t.Errorf("got %q", got)
	}
}

// net/http cancels a request whose read has timed out, though its client is still there.
func TestAnIdleStreamKeepsItsCalls(t *testing.T) {
	for end, want := range map[error]bool{errIdle: false, io.EOF: true} {
		isWatched := false
		st := &callStream{watchClient: func() { isWatched = true }}
		if _ = st.takeAll(iotest.ErrReader(end)); isWatched != want {
			t.Errorf("after %v, the calls end with the request: %v", end, isWatched)
		}
	}
}

// pipeWriter is the http.ResponseWriter of a stream in virtual time.
type pipeWriter struct {
	*httptest.ResponseRecorder
	to io.Writer
}

func (w pipeWriter) Write(p []byte) (int, error) { return w.to.Write(p) }

func TestASlowCallHoldsUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &stuckNode{fakeReplica: fakeReplica{&fakeNode{id: "n1", leader: "n1", did: wideInterface}}}
		s := newServer(t.Context(), Config{QueueBytes: 1 << 20, RequestTimeout: time.Minute,
			Metrics: telemetry.NewMetrics("n1", slog.New(slog.DiscardHandler))}, n, nil)
		s.queries = make(chan struct{}, callline.Window)
		body, lines := io.Pipe()
		response, w := io.Pipe()
		go func() {
			r := httptest.NewRequest(http.MethodPost, callline.Path, body)
			s.streamCalls(pipeWriter{httptest.NewRecorder(), w}, r)
			w.Close()
		}()

		began, outcomes := time.Now(), bufio.NewScanner(response)
		expect := func(line, want string, after time.Duration) {
			t.Helper()
			go fmt.Fprint(lines, line)
			if outcomes.Scan(); !strings.HasPrefix(outcomes.Text(), want) || time.Since(began) != after {
				t.Fatalf("got %q after %v, want %s after %v", outcomes.Text(), time.Since(began), want, after)
			}
		}

		// Updates need room for results of unknown size, until the stream has seen that they are small.
		for range 600 {
			expect("1 app/update/Put 0 0 - 1\n", "1 200 ", 0)
		}
		stuck := ""
		for id := range 100 {
			stuck += fmt.Sprintf("1%02d app/update/Put 0 0 - \"stuck\"\n", id)
		}
		for id := range callQueries - 1 {
			stuck += fmt.Sprintf("2%02d app/query/Fill 0 0 - \"stuck\"\n", id)
		}
		expect(stuck+"1 app/update/Put 0 0 - 1\n", "1 200 ", 0)
		expect("1 app/query/Fill 0 0 - 1\n", "1 200 ", 0)
		expect("150 cancel\n", "150 503 ", 0)
		n.isDeposed.Store(true)
		expect("1 app/update/Put 0 0 - 1\n", "1 421 ", 0)

		// An invalid line ends the stream only after all calls have their outcomes.
		expect("100 app/update/Put 0 0 - 1\n", "", time.Minute)
		for range 98 + callQueries - 1 {
			outcomes.Scan()
		}
		if outcomes.Scan(); outcomes.Text() != `{"end":"two calls have the ID 100"}` {
			t.Errorf("the last line is %q", outcomes.Text())
		}
		lines.Close()
	})
}

// largeNode is a leader whose calls have results of 2 MiB. It counts them.
type largeNode struct {
	fakeReplica
	reply []byte
	calls atomic.Int64
}

func (n *largeNode) Serving() (Replica, error) { return n, nil }

func (n *largeNode) Submit(ctx context.Context, _ fsm.Message) (wire.Answer, error) {
	return n.QueryLinearized(ctx, fsm.Query{})
}

func (n *largeNode) QueryLinearized(context.Context, fsm.Query) (wire.Answer, error) {
	n.calls.Add(1)
	return echo(n.reply), nil
}

func TestAnUnreadStreamHoldsFewResults(t *testing.T) {
	const lines = 100
	for target, want := range map[string]int64{
		"app/query/Fill": callQueries,
		"app/update/Put": StreamReplyBytes / FirstReplyGuess,
	} {
		synctest.Test(t, func(t *testing.T) {
			n := &largeNode{fakeReplica: fakeReplica{&fakeNode{id: "n1", leader: "n1", did: wideInterface}},
				reply: codec.JSONReply{Text: bytes.Repeat([]byte("1"), FirstReplyGuess)}.Append(nil)}
			s := newServer(t.Context(), Config{QueueBytes: 1 << 20, RequestTimeout: time.Minute,
				Metrics: telemetry.NewMetrics("n1", slog.New(slog.DiscardHandler))}, n, nil)

			// The last call is canceled while it waits for room.
			body, sender := io.Pipe()
			response, w := io.Pipe()
			go func() {
				s.streamCalls(pipeWriter{httptest.NewRecorder(), w}, httptest.NewRequest("POST", callline.Path, body))
				w.Close()
			}()
			_, _ = response.Read(nil) // the header
			for id := range lines + 1 {
				fmt.Fprintf(sender, "%d %s 0 0 - 1\n", id+1, target)
				synctest.Wait()
			}
			fmt.Fprintf(sender, "%d cancel\n", lines+1)
			synctest.Wait()

			// The write buffer and the connection take a result each.
			if got := n.calls.Load(); got < want || got > want+2 {
				t.Errorf("%s: %d calls have run, want about %d", target, got, want)
			}

			sender.Close()
			statuses := map[string]int{}
			for outcomes := callline.NewScanner(response, 2*FirstReplyGuess); outcomes.Scan(); {
				statuses[string(bytes.SplitN(outcomes.Bytes(), []byte(" "), 3)[1])]++
			}
			if statuses["200"] != lines || statuses["503"] != 1 || n.calls.Load() != lines {
				t.Errorf("%s: %d calls have run, with the statuses %v", target, n.calls.Load(), statuses)
			}
		})
	}
}
