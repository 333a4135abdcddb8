package leaderproxy

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// cluster has one replica, whose address a test can change.
type cluster struct{ leader, other atomic.Value }

func (c *cluster) Leader() string { s, _ := c.leader.Load().(string); return s }
func (c *cluster) Any() string    { s, _ := c.other.Load().(string); return s }

func replica(t *testing.T, h http.HandlerFunc) string {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

func serve(t *testing.T, c Cluster) (*Proxy, string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	f := Serve(l, c, func(h http.Handler) http.Handler { return h })
	t.Cleanup(f.Close)
	return f, "http://" + l.Addr().String()
}

// send sends "METHOD PATH [HEADER=VALUE]" with a body, and returns the status and the response's body.
func send(t *testing.T, url, request string) string {
	words := strings.Fields(request)
	r, _ := http.NewRequestWithContext(t.Context(), words[0], url+words[1], strings.NewReader("body"))
	for _, header := range words[2:] {
		name, value, _ := strings.Cut(header, "=")
		if r.Header.Set(name, value); name == "Host" {
			r.Host = value
		}
	}
	r.Close = true
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return fmt.Sprint(response.StatusCode, " ", string(body))
}

// behaviors are what a replica does with one attempt.
var behaviors = map[string]http.HandlerFunc{
	"ok": func(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(w, r.Body) },
	"called": func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(headerCalled, "true")
		_, _ = io.Copy(w, r.Body)
	},
	"stored": func(w http.ResponseWriter, _ *http.Request) { w.Header().Set(headerCalled, "earlier") },
	"die":    func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	"half": func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "bo")
		w.(http.Flusher).Flush()
		panic(http.ErrAbortHandler)
	},
	"refuse":  answer(503, `{"error":"no leader","outcome":"refused"}`),
	"unknown": answer(504, `{"error":"lost","outcome":"unknown"}`),
	"decided": func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"outcome":"refused","error":"stopped","status":"refused"}`, http.StatusConflict)
	},
	"forbid":  answer(403, `{"error":"inspected","outcome":"refused"}`),
	"text503": answer(503, "try again"),
	"upgrade": func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(headerQueryOnly, r.Header.Get(headerQueryOnly))
		w.WriteHeader(http.StatusPreconditionFailed)
	},
}

func answer(code int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // closing with unread data would reset the connection and cut the response
		w.WriteHeader(code)
		_, _ = io.WriteString(w, body)
	}
}

func TestOnlySafeRequestsAreRepeated(t *testing.T) {
	const update, session = "POST /v1/canisters/kv/update/put", " Lockstep-Session=6"
	const page, ok, maybe = "GET /count Host=kv.localhost:1", "200 body", `"outcome":"unknown"`
	for _, c := range []struct{ request, attempts, want string }{
		{update, "refuse refuse ok", ok},
		{update, "die", maybe},
		{update, "half", maybe},
		{update, "refuse unknown", maybe},
		{update, "forbid", "403 "},
		{update + " Lockstep-Session=0", "die", maybe},
		{update + session, "die unknown half refuse ok", ok},
		{update + session, "die forbid", maybe},
		{"POST /v1/canisters/query/update/put", "die", maybe},
		{"POST /v2/json/kv/update/Put" + session, "die decided", "409 "},
		{"POST /v2/json/kv/update/Put", "die", maybe},
		{"POST /v2/json/kv/update/Put" + session, "die unknown refuse ok", ok},
		{"POST /v2/json/kv/query/Get", "die half ok", ok},
		{"POST /v2/json/sessions", "die ok", ok},
		{"POST /v1/members" + session, "die", maybe},
		{"POST /v1/messages" + session, "die", maybe},
		{"DELETE /v1/canisters/kv", "die", maybe},
		{"POST /v1/canisters/kv/query/get", "die half refuse ok", ok},
		{"POST /api/v4/canister/aaaaa-aa/call", "die text503 unknown ok", ok},
		{page, "die half ok", ok},
		{"GET /api/v1/users Host=kv.localhost", "text503", "503 try again"},
		{page, "text503", "503 try again"},
		{page, "die upgrade refuse ok", ok},
		{page, "upgrade die", maybe},
		{"POST /count?canisterId=aaaaa-aa", "die upgrade ok", ok},
		{"GET /count?canisterId=aaaaa-aa", "upgrade die", maybe},
		{"GET /count Referer=http://localhost/?canisterId=aaaaa-aa", "die upgrade die", maybe},
		{update + "?canisterId=aaaaa-aa", "die", maybe},
		{"POST /v1/canisters/kv/query/get Host=kv.localhost", "upgrade die", maybe},
	} {
		t.Run(c.request+" "+c.attempts, func(t *testing.T) {
			t.Parallel()
			script, seen, k := strings.Fields(c.attempts), new(atomic.Int64), new(cluster)
			k.leader.Store(replica(t, func(w http.ResponseWriter, r *http.Request) {
				behaviors[append(script, "ok", "ok")[seen.Add(1)-1]](w, r)
			}))
			_, url := serve(t, k)
			if got := send(t, url, c.request); !strings.Contains(got, c.want) || int(seen.Load()) != len(script) {
				t.Errorf("got %q after %d attempts, want %q after %d", got, seen.Load(), c.want, len(script))
			}
		})
	}
}

func TestWithoutALeaderOnlyLocalRequestsAreAnswered(t *testing.T) {
	k := new(cluster)
	k.other.Store(replica(t, behaviors["ok"]))
	f, url := serve(t, k)
	if got := send(t, url, "GET /v1/status"); got != "200 body" {
		t.Errorf("status: %s", got)
	}
	got := send(t, url, "POST /v1/canisters/kv/update/put Lockstep-Timeout=50ms")
	if !strings.HasPrefix(got, "503") || !strings.Contains(got, `"refused"`) {
		t.Errorf("update: %s", got)
	}
	if got := f.Traffic(); !reflect.DeepEqual(got, Traffic{Requests: 2, Refused: 1, Unanswered: 1}) {
		t.Errorf("traffic %+v", got)
	}
	if send(t, url, "POST /v1/messages Lockstep-Timeout=1ms"); f.Traffic().Unanswered != 2 {
		t.Errorf("after a stream: traffic %+v", f.Traffic())
	}
}

// A replica answers with status 200 also if no canister was reached, so only its mark counts.
func TestOnlyMarkedResponsesAreCalls(t *testing.T) {
	for _, request := range []string{"POST /v1/canisters/kv/update/put", "GET /v1/canisters/kv/interface",
		"POST /api/v3/canister/rrkah-fqaaa-aaaaa-aaaaq-cai/call", "GET / Host=kv.localhost"} {
		for behavior, calls := range map[string]uint64{"ok": 0, "called": 1} {
			k := new(cluster)
			k.leader.Store(replica(t, behaviors[behavior]))
			f, url := serve(t, k)
			if send(t, url, request); f.Traffic().Calls != calls {
				t.Errorf("%s, %s: %+v, want %d calls", request, behavior, f.Traffic(), calls)
			}
		}
	}
}

func TestUnansweredCalls(t *testing.T) {
	const hurry = " Lockstep-Timeout=1ms"
	for _, c := range []struct {
		request, behavior string
		want              uint64
	}{
		{"POST /v1/canisters/kv/update/put", "called", 0},
		{"POST /v1/canisters/kv/update/put", "forbid", 0},
		{"POST /v1/canisters/kv/update/put", "die", 1},
		{"POST /v1/canisters/kv/query/get" + hurry, "die", 1},
		{"POST /v1/sessions" + hurry, "refuse", 1},
		{"GET /v1/canisters/kv/interface" + hurry, "refuse", 1},
		{"GET /v1/canisters/kv/interface", "forbid", 0},
		{"POST /v1/messages", "die", 1},
		{"POST /api/v3/canister/aaaaa-aa/call" + hurry, "text503", 1},
		{"GET / Host=kv.localhost" + hurry, "refuse", 1},
		{"GET /metrics?canisterId=aaaaa-aa" + hurry, "refuse", 1},
		{"POST /api/v3/canister/aaaaa-aa/read_state" + hurry, "text503", 0},
		{"POST /v1/canisters/kv", "die", 1},
		{"POST /v1/canisters/kv/stop", "die", 1},
		{"GET /v1/canisters/kv" + hurry, "die", 0},
		{"GET /v1/status" + hurry, "die", 0},
	} {
		k := new(cluster)
		k.leader.Store(replica(t, func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			behaviors[c.behavior](w, r)
		}))
		f, url := serve(t, k)
		if send(t, url, c.request); f.Traffic().Unanswered != c.want {
			t.Errorf("%s, %s: %+v, want %d unanswered", c.request, c.behavior, f.Traffic(), c.want)
		}
	}
}

// Of five lines, one is answered, one is invalid, one times out, and the stream ends before the last two.
func TestUnansweredLinesOfAStream(t *testing.T) {
	k := new(cluster)
	k.leader.Store(replica(t, answer(http.StatusOK,
		`{"code":200,"called":true}`+"\n"+`{"code":400}`+"\n"+`{"code":504}`+"\n"+`{"end":"stopping"}`+"\n")))
	f, url := serve(t, k)
	lines := "{}\n\n" + strings.Repeat("x", 100_000) + "\n{}\n \r\n{}\n{}"
	response, err := http.Post(url+"/v1/messages", "", strings.NewReader(lines))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if _, err := io.Copy(io.Discard, response.Body); err != nil || f.Traffic().Unanswered != 3 {
		t.Errorf("%+v, %v; want 3 unanswered", f.Traffic(), err)
	}
}

// The lines of a stream count although no replica has read them, also if the client keeps the stream open.
func TestUnreadLinesOfAStream(t *testing.T) {
	lines := strings.Repeat("{}\n", 50)
	for _, c := range []struct {
		name, sent string
		length     int
		want       uint64
	}{
		{"complete", lines, len(lines), 50},
		{"open", lines, 2 * len(lines), 50},
		{"nothing sent yet", "", len(lines), 1},
	} {
		f, url := serve(t, new(cluster))
		conn, err := net.Dial("tcp", strings.TrimPrefix(url, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		// One write, so that the lines arrive with the header.
		fmt.Fprintf(conn, "POST /v1/messages HTTP/1.1\r\nHost: a\r\n%s: 1ms\r\nContent-Length: %d\r\n\r\n%s",
			headerTimeout, c.length, c.sent)
		response, _ := io.ReadAll(conn)
		if !strings.HasPrefix(string(response), "HTTP/1.1 503") || f.Traffic().Unanswered != c.want {
			t.Errorf("%s: %+v, %q; want %d unanswered", c.name, f.Traffic(), response, c.want)
		}
	}
}

func TestAStoredResultIsACallOnlyAfterALostAttempt(t *testing.T) {
	for attempts, calls := range map[string]uint64{"stored": 0, "refuse stored": 0, "die stored": 1} {
		script, seen, k := strings.Fields(attempts), new(atomic.Int64), new(cluster)
		k.leader.Store(replica(t, func(w http.ResponseWriter, r *http.Request) { behaviors[script[seen.Add(1)-1]](w, r) }))
		f, url := serve(t, k)
		if send(t, url, "POST /v1/canisters/kv/update/put Lockstep-Session=6"); f.Traffic().Calls != calls {
			t.Errorf("%s: %+v, want %d calls", attempts, f.Traffic(), calls)
		}
	}
}

func TestACallBeginsWhenItsBodyIsComplete(t *testing.T) {
	k := new(cluster)
	k.leader.Store(replica(t, behaviors["called"]))
	f, url := serve(t, k)
	in, out := io.Pipe()
	complete := make(chan time.Time, 1)
	go func() {
		fmt.Fprint(out, "a")
		for f.Traffic().Requests == 0 && t.Context().Err() == nil {
			time.Sleep(time.Millisecond)
		}
		complete <- time.Now()
		out.Close()
	}()
	response, err := http.Post(url+"/v1/canisters/kv/update/put", "", in)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if got, at := f.Traffic().InCall, <-complete; len(got) != 1 || got[0].From.Before(at) {
		t.Errorf("calls %v, but the body was complete at %v", got, at)
	}
}

func TestPausesBetweenCallsAreKept(t *testing.T) {
	ms := func(from, to int64) Period { return Period{time.UnixMilli(from), time.UnixMilli(to)} }
	var got []Period
	for _, p := range []Period{ms(0, 5), ms(8, 9), ms(100, 110), ms(200, 210), ms(90, 300), ms(400, 400)} {
		got = appendPeriod(got, p)
	}
	if want := []Period{ms(0, 9), ms(90, 300), ms(400, 400)}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestOnlyMarkedLinesOfAStreamAreCalls(t *testing.T) {
	const missing, called = `{"id":1,"code":200,"status":"refused"}` + "\n", `{"id":2,"code":200,"called":true}` + "\n"
	long := `{"text":"` + strings.Repeat("x", 200_000) + `","called":true}` + "\n" // takes several reads
	quoted := `{"reply_text":"\"called\":true"}` + "\n"
	for body, calls := range map[string]uint64{"": 0, missing + quoted: 0, called + missing + long + called: 3} {
		k := new(cluster)
		k.leader.Store(replica(t, answer(http.StatusOK, body)))
		f, url := serve(t, k)
		if got := send(t, url, "POST /v1/messages"); got != "200 "+body {
			t.Errorf("the stream was changed to %.100q", got)
		}
		if got := f.Traffic(); got.Calls != calls || (got.InCall == nil) != (calls == 0) {
			t.Errorf("%.100q: %+v, want %d calls", body, got, calls)
		}
	}
}

func TestAQueryLeavesASuspendedLeader(t *testing.T) {
	k, next := new(cluster), replica(t, behaviors["called"])
	k.leader.Store(replica(t, func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		k.leader.Store(next)
		<-r.Context().Done()
	}))
	f, url := serve(t, k)
	if got := send(t, url, "POST /v1/canisters/kv/query/get"); got != "200 body" {
		t.Errorf("query: %s", got)
	}
	if got := f.Traffic(); got.Calls != 1 || got.Repeated != 1 || len(got.InCall) != 1 {
		t.Errorf("traffic %+v", got)
	}
}

func TestAStreamIsFullDuplex(t *testing.T) {
	k := new(cluster)
	k.leader.Store(replica(t, func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).EnableFullDuplex()
		for lines := bufio.NewScanner(r.Body); lines.Scan(); w.(http.Flusher).Flush() {
			fmt.Fprintln(w, strings.ToUpper(lines.Text()))
		}
	}))
	_, url := serve(t, k)
	in, out := io.Pipe()
	var writing sync.WaitGroup
	writing.Go(func() { fmt.Fprintln(out, "one") })
	response, err := http.Post(url+"/v1/messages", "", in)
	if writing.Wait(); err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	defer out.Close()
	lines := bufio.NewReader(response.Body)
	first, _ := lines.ReadString('\n')
	fmt.Fprintln(out, "two")
	if second, _ := lines.ReadString('\n'); first+second != "ONE\nTWO\n" {
		t.Errorf("got %q and %q", first, second)
	}
}
