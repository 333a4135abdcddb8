package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/portreserve"
)

// listError is an error for which == panics.
type listError []string

func (e listError) Error() string { return strings.Join(e, " ") }

var errBusy, errOther = errors.New("busy"), errors.New("busy")

var testProgram = Program{Name: "app", Marshal: json.Marshal, Unmarshal: json.Unmarshal,
	Errors: map[string]error{"app.ErrBusy": errBusy, "app.ErrOther": errOther, "app.ErrList": listError{"a"}}}

// responses has what a script can answer to an update, by name.
var responses = map[string]struct {
	code int
	body string
}{
	"ok":        {200, `{"outcome":"ok","result":18446744073709551615,"status":"replied"}`},
	"text":      {200, `{"outcome":"ok","result":"x","status":"replied"}`},
	"null":      {200, `{"outcome":"ok","result":null,"status":"replied"}`},
	"error":     {422, `{"outcome":"error","error":"busy","error_is":["app.ErrBusy","app.New"],"status":"replied"}`},
	"list":      {422, `{"outcome":"error","error":"a","error_is":["app.ErrList"],"status":"replied"}`},
	"panic":     {500, `{"outcome":"panic","error":"boom","status":"trapped"}`},
	"ran":       {410, `{"outcome":"ran","status":"replied"}`},
	"invalid":   {400, `{"outcome":"refused","status":"rejected"}`},
	"cut":       {200, `{"outcome":"ok","res`},
	"gateway":   {502, `<html>`},
	"foreign":   {404, `<html>`},
	"no-leader": {503, `{"outcome":"refused","error":"no leader; try again"}`},
	"unknown":   {504, `{"outcome":"unknown"}`},
	"forbidden": {403, `{"outcome":"refused"}`},
	"expired":   {410, `{"outcome":"unknown","status":"session-expired"}`},
	"stranger":  {412, `{"outcome":"refused"}`},
}

// script is a cluster that answers updates with the given responses, and then repeats the last. "silence" is none.
type script struct {
	mu       sync.Mutex
	steps    []string
	sessions int
	sent     []string // HOST:SESSION.SEQUENCE of each attempt, with each session's first sequence number as 1
	first    map[string]uint64
}

func (s *script) RoundTrip(r *http.Request) (*http.Response, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := httptest.NewRecorder()
	if r.URL.Path == "/v2/json/sessions" {
		s.sessions++
		w.Header().Set("Lockstep-Identity", fmt.Sprint("cluster", s.sessions))
		fmt.Fprintf(w, `{"outcome":"ok","session":%d,"status":"replied"}`, s.sessions)
		return w.Result(), nil
	}

	session := r.Header.Get("Lockstep-Session")
	if r.Header.Get("Lockstep-Identity") != "cluster"+session {
		session = "no-identity"
	}
	step := s.steps[min(len(s.sent), len(s.steps)-1)]
	sequence, _ := strconv.ParseUint(r.Header.Get("Lockstep-Sequence"), 10, 64)
	if s.first == nil {
		s.first = map[string]uint64{}
	}
	s.first[session] = cmp.Or(s.first[session], sequence)
	s.sent = append(s.sent, fmt.Sprintf("%s:%s.%d", r.URL.Host, session, sequence-s.first[session]+1))
	if step == "silence" {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	w.WriteHeader(responses[step].code)
	fmt.Fprint(w, responses[step].body)
	return w.Result(), nil
}

func newClient(t *testing.T, config Config) *Client {
	t.Helper()
	c, err := New(config, testProgram)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func (s *script) client(t *testing.T) *Client {
	return newClient(t, Config{URLs: []string{"http://a", "http://b/"}, HTTPClient: &http.Client{Transport: s}})
}

// checkOutcome checks that err is want, and no other outcome or sentinel.
func checkOutcome(t *testing.T, err, want error) {
	t.Helper()
	for _, e := range []error{ErrRefused, ErrUnknown, ErrPanic, ErrResultLost, errBusy, errOther} {
		if errors.Is(err, e) != sameError(e, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
	if !errors.Is(err, want) {
		t.Errorf("got %v, want %v", err, want)
	}
}

// Each case ends with a second update, which shows whether the session and the replica are kept.
func TestRetries(t *testing.T) {
	for _, test := range []struct {
		script, sent string
		want         error
	}{
		{script: "no-leader cut unknown gateway silence ok", sent: "a:1.1 b:1.1 a:1.1 b:1.1 a:1.1 b:1.1 b:1.2"},
		{script: "unknown error", want: errBusy, sent: "a:1.1 b:1.1 b:1.2"},
		{script: "list", want: listError{"a"}, sent: "a:1.1 a:1.2"},
		{script: "panic", want: ErrPanic, sent: "a:1.1 a:1.2"},
		{script: "cut ran", want: ErrResultLost, sent: "a:1.1 b:1.1 b:1.2"},
		{script: "text", want: ErrResultLost, sent: "a:1.1 a:1.2"},
		{script: "null", want: ErrResultLost, sent: "a:1.1 a:1.2"},
		{script: "forbidden", want: ErrRefused, sent: "a:1.1 a:1.2"},
		{script: "cut forbidden", want: ErrUnknown, sent: "a:1.1 b:1.1 b:1.2"},
		{script: "cut invalid", want: ErrRefused, sent: "a:1.1 b:1.1 b:1.2"},
		{script: "foreign foreign", want: ErrUnknown, sent: "a:1.1 b:1.1 a:1.2"},
		{script: "no-leader expired ok", sent: "a:1.1 b:1.1 b:2.1 b:2.2"},
		{script: "stranger ok", sent: "a:1.1 a:2.1 a:2.2"},
		{script: "unknown expired", want: ErrUnknown, sent: "a:1.1 b:1.1 b:2.1"},
		{script: "silence stranger", want: ErrUnknown, sent: "a:1.1 b:1.1 b:2.1"},
	} {
		t.Run(test.script, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &script{steps: strings.Fields(test.script + " ok")}
				c := s.client(t)
				var result uint64
				checkOutcome(t, c.Update(t.Context(), "First", []any{}, &result), test.want)

				if err := c.Update(t.Context(), "Second", []any{}, &result); err != nil || result != 1<<64-1 {
					t.Errorf("the next call: %d, %v", result, err)
				}
				if got := strings.Join(s.sent, " "); got != test.sent {
					t.Errorf("sent %s, want %s", got, test.sent)
				}
			})
		})
	}
}

func TestDeadline(t *testing.T) {
	for steps, want := range map[string]error{
		"no-leader": ErrRefused, "cut no-leader": ErrUnknown, "silence": ErrUnknown,
	} {
		synctest.Test(t, func(t *testing.T) {
			c := (&script{steps: strings.Fields(steps)}).client(t)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()

			err := c.Update(ctx, "M", []any{})
			if checkOutcome(t, err, want); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%s: %v does not wrap the context's error", steps, err)
			}
			if strings.Contains(err.Error(), "try again") {
				t.Errorf("%s: %v advises a second call", steps, err)
			}
			checkOutcome(t, c.Update(ctx, "M", []any{}), ErrRefused)
			checkOutcome(t, c.Query(ctx, "M", []any{}), ErrRefused)
		})
	}
}

// A replica that takes no connection has not got the request. One that drops the connection may have.
func TestLostConnections(t *testing.T) {
	dead, err := portreserve.Any()
	if err != nil {
		t.Fatal(err)
	}
	defer dead.Close()
	serve := func(h http.HandlerFunc) string {
		server := httptest.NewServer(h)
		t.Cleanup(server.Close)
		return server.URL
	}
	dropping := serve(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	refusing := serve(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		io.WriteString(w, responses["forbidden"].body)
	})

	for first, want := range map[string]error{"http://" + dead.Addr: ErrRefused, dropping: ErrUnknown} {
		c := newClient(t, Config{URLs: []string{first, refusing}})
		c.release(&session{id: 1})
		checkOutcome(t, c.Update(t.Context(), "M", []any{}), want)
	}
}

// Two updates that are under way at once must not share a session, or the later one would make the other stale.
func TestConcurrentUpdates(t *testing.T) {
	const callers = 8
	s := &script{steps: []string{"ok"}}
	var arrived sync.WaitGroup
	c := newClient(t, Config{URLs: []string{"http://a"}, HTTPClient: &http.Client{Transport: gate{s, &arrived}}})

	for range 2 {
		arrived.Add(callers)
		var done sync.WaitGroup
		for range callers {
			done.Go(func() { checkOutcome(t, c.Update(t.Context(), "M", []any{}), nil) })
		}
		done.Wait()
	}
	distinct := map[string]bool{}
	for _, attempt := range s.sent {
		distinct[attempt] = true
	}
	if s.sessions != callers || len(distinct) != 2*callers {
		t.Errorf("%d sessions have sent %v", s.sessions, s.sent)
	}
}

// gate holds updates until all have arrived.
type gate struct {
	*script
	arrived *sync.WaitGroup
}

func (g gate) RoundTrip(r *http.Request) (*http.Response, error) {
	if strings.Contains(r.URL.Path, "/update/") {
		g.arrived.Done()
		g.arrived.Wait()
	}
	return g.script.RoundTrip(r)
}

func TestSeveralResults(t *testing.T) {
	var n int
	var s string
	if err := testProgram.decodeResults([]byte(`[1,"a"]`), []any{&n, &s}); err != nil || n != 1 || s != "a" {
		t.Errorf("got %d, %q, %v", n, s, err)
	}
	for _, text := range []string{`null`, `1`, `[1]`, `[1,"a",2]`, `["a",1]`} {
		if testProgram.decodeResults([]byte(text), []any{&n, &s}) == nil {
			t.Errorf("%s is taken for a number and a string", text)
		}
	}
}

// The module of an earlier release does not check the number of results, and answers null for none.
func TestNullIsOnlyAResultOfNullableTypes(t *testing.T) {
	for _, result := range []any{new(*int), new([]int), new(map[string]int), new(json.RawMessage), new(big.Int)} {
		if err := testProgram.decodeResults([]byte("null"), []any{result}); err != nil {
			t.Errorf("%T: %v", result, err)
		}
	}
	for _, result := range []any{new(int), new(string), new(struct{ A int }), new(time.Time), new(netip.Addr)} {
		if testProgram.decodeResults([]byte("null"), []any{result}) == nil {
			t.Errorf("%T is zero without an error", result)
		}
	}
}

// A copy of a cluster's data gives two clients the same session. Equal numbers would give one the other's result.
func TestSequencesBeginAtRandom(t *testing.T) {
	var firsts []uint64
	for range 2 {
		s := &script{steps: []string{"ok"}}
		checkOutcome(t, s.client(t).Update(t.Context(), "M", []any{}), nil)
		firsts = append(firsts, s.first["1"])
	}
	if firsts[0] == firsts[1] || max(firsts[0], firsts[1]) > 1<<53 {
		t.Errorf("the first sequence numbers are %d", firsts)
	}
}

func TestExpiredSessionsAreReplacedWithBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &script{steps: []string{"expired"}}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if checkOutcome(t, s.client(t).Update(ctx, "M", []any{}), ErrRefused); s.sessions < 5 || s.sessions > 20 {
			t.Errorf("%d sessions were opened in 10 s", s.sessions)
		}
	})
}

func TestCloseEndsCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := (&script{steps: []string{"silence"}}).client(t)
		time.AfterFunc(time.Second, c.Close)

		err := c.Update(t.Context(), "M", []any{})
		if checkOutcome(t, err, ErrUnknown); !errors.Is(err, errClientClosed) {
			t.Errorf("got %v", err)
		}
		checkOutcome(t, c.Query(t.Context(), "M", []any{}), ErrRefused)
		c.Close()
	})
}
