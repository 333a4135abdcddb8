package leaderproxy

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/portreserve"
)

// directProxy is a direct proxy with its addresses and notes.
type directProxy struct {
	*Proxy
	addresses []string

	mu    sync.Mutex
	notes []string
}

func reserve(t *testing.T) string {
	t.Helper()
	port, err := portreserve.Any()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = port.Close() })
	return port.Addr
}

func serveDirect(t *testing.T, replicas ...string) *directProxy {
	t.Helper()
	d := new(directProxy)
	note := func(replica int, text string) {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.notes = append(d.notes, fmt.Sprintf("n%d: %s", replica, text))
	}

	for range replicas {
		d.addresses = append(d.addresses, reserve(t))
	}
	var err error
	d.Proxy, err = ServeDirect(Direct{Replicas: replicas, Fronts: d.addresses, Seed: 1, Note: note},
		func(h http.Handler) http.Handler { return h })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.Close)
	return d
}

// noted counts the notes that contain a text.
func (d *directProxy) noted(text string) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(slices.DeleteFunc(slices.Clone(d.notes), func(note string) bool { return !strings.Contains(note, text) }))
}

func (d *directProxy) awaitNote(t *testing.T, text string) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); d.noted(text) == 0; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("no note says %q", text)
		}
	}
}

// post makes one attempt in session 7, and returns its status, or 0 if the connection broke.
func (d *directProxy) post(t *testing.T, path string, sequence int) int {
	r, _ := http.NewRequestWithContext(t.Context(), "POST", "http://"+d.addresses[0]+path, strings.NewReader(`["a"]`))
	r.Header.Set(headerSession, "7")
	r.Header.Set(headerSequence, fmt.Sprint(sequence))
	r.Close = true
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	_, _ = io.Copy(io.Discard, response.Body)
	return response.StatusCode
}

const addPath = "/v2/json/app/update/Add"

func TestOneRetryGetsALostReply(t *testing.T) {
	var ran sync.Map
	var attempts atomic.Uint64
	d := serveDirect(t, replica(t, func(w http.ResponseWriter, r *http.Request) {
		attempts.Add(1)
		mark := "true"
		if _, isDuplicate := ran.LoadOrStore(r.URL.Path+r.Header.Get(headerSequence), true); isDuplicate {
			mark = "earlier"
		}
		w.Header().Set(headerCalled, mark)
	}))

	const calls = 40
	failures := map[int]uint64{}
	for sequence := 1; sequence <= calls; sequence++ {
		if code := d.post(t, "/v2/json/app/query/Get", sequence); code != http.StatusOK {
			t.Fatalf("a query got %d", code)
		}
		if code := d.post(t, addPath, sequence); code != http.StatusOK {
			failures[code]++
			if code := d.post(t, addPath, sequence); code != http.StatusOK {
				t.Fatalf("the retry of message %d got %d", sequence, code)
			}
		}
	}

	lost, got := failures[0]+failures[http.StatusGatewayTimeout], d.Traffic()
	if failures[0] == 0 || failures[http.StatusGatewayTimeout] == 0 || len(failures) != 2 {
		t.Errorf("failures by status: %v, want broken connections and 504", failures)
	}
	if got.Lost != lost || got.Repeated != lost || got.Calls != 2*calls || got.Unanswered+got.Unknown != 0 {
		t.Errorf("%d replies were lost, and the traffic is %+v", lost, got)
	}
	if attempts.Load() != got.Requests {
		t.Errorf("the replica saw %d attempts of %d requests", attempts.Load(), got.Requests)
	}
	if n := d.noted(`n1: lost reply to app.Add ["a"] (message `); uint64(n) != lost {
		t.Errorf("%d lost replies have the notes %q", lost, d.notes)
	}
}

// Quick retries must not count as many unanswered calls, but a call that is given up must count.
func TestACallIsUnansweredOnce(t *testing.T) {
	var behavior atomic.Value
	d := serveDirect(t, replica(t, func(w http.ResponseWriter, r *http.Request) {
		behaviors[behavior.Load().(string)](w, r)
	}))

	for _, step := range []struct {
		behavior       string
		sequence, code int
		unanswered     uint64
	}{
		{behavior: "refuse", sequence: 1, code: 503, unanswered: 1},
		{behavior: "refuse", sequence: 1, code: 503, unanswered: 1},
		{behavior: "die", sequence: 1, code: 0, unanswered: 1},
		{behavior: "stored", sequence: 1, code: 200, unanswered: 0},
		{behavior: "unknown", sequence: 2, code: 504, unanswered: 1},
		{behavior: "refuse", sequence: 3, code: 503, unanswered: 2},
		{behavior: "decided", sequence: 4, code: 409, unanswered: 2},
	} {
		behavior.Store(step.behavior)
		code := d.post(t, addPath, step.sequence)
		if got := d.Traffic().Unanswered; code != step.code || got != step.unanswered {
			t.Fatalf("%+v: status %d, and %d calls unanswered", step, code, got)
		}
	}

	if got := d.Traffic(); got.Refused != 3 || got.Unknown != 2 || got.Repeated != 3 || got.Calls != 1 {
		t.Errorf("the traffic is %+v", got)
	}
	if d.noted("(message 1 of session 7): 503, no leader") != 1 || d.noted("message 1 ") != 1 {
		t.Errorf("want one note for all attempts of message 1, got %q", d.notes)
	}
}

// A correct client retries the opening of a session, or a query, throughout an election.
func TestFailuresWithoutASession(t *testing.T) {
	for path, afterAnswer := range map[string]uint64{addPath: 3, "/v2/json/sessions": 0, "/v2/json/app/query/Get": 0} {
		var attempts atomic.Int64
		d := serveDirect(t, replica(t, func(w http.ResponseWriter, r *http.Request) {
			behaviors[[]string{"refuse", "refuse", "refuse", "ok"}[attempts.Add(1)-1]](w, r)
		}))
		for range 3 {
			send(t, "http://"+d.addresses[0], "POST "+path)
		}
		if got := d.Traffic(); got.Unanswered != 3 || got.Repeated != 0 {
			t.Errorf("%s: after three refusals, the traffic is %+v", path, got)
		}

		send(t, "http://"+d.addresses[0], "POST "+path)
		if got := d.Traffic().Unanswered; got != afterAnswer {
			t.Errorf("%s: after an answer, %d calls are unanswered", path, got)
		}
	}
}

func TestAFailedProbeIsNoOutcome(t *testing.T) {
	d := serveDirect(t, replica(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	if response, err := http.Get("http://" + d.addresses[0] + "/v1/roots?max=1"); err == nil {
		response.Body.Close()
		t.Error("the front has answered for its replica")
	}
	if got := d.Traffic(); got.Unknown != 0 || d.noted("roots") != 0 {
		t.Errorf("the traffic is %+v, with %d notes", got, d.noted("roots"))
	}
}

func TestAFrontRefusesConnectionsWhileItsReplicaDoes(t *testing.T) {
	dead := reserve(t)
	d := serveDirect(t, dead, replica(t, behaviors["ok"]))

	d.awaitNote(t, "n1: the address refuses connections")
	if _, err := net.Dial("tcp", d.addresses[0]); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Fatalf("a connection to the dead replica's address: %v", err)
	}
	if got := send(t, "http://"+d.addresses[1], "POST "+addPath); got != "200 body" {
		t.Errorf("the other replica's address answers %q", got)
	}

	l, err := net.Listen("tcp", dead)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: behaviors["ok"]}
	go func() { _ = server.Serve(l) }()
	defer server.Close()
	d.awaitNote(t, "n1: the address accepts connections again")
	if code := d.post(t, addPath, 1); code != http.StatusOK || d.Traffic().Outages != 1 {
		t.Errorf("after the restart: status %d, and the traffic %+v", code, d.Traffic())
	}
}

func TestHintsNameTheFronts(t *testing.T) {
	leader := replica(t, behaviors["ok"])
	hint := fmt.Sprintf(`{"leader_http":%q}`, leader)
	d := serveDirect(t, replica(t, func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/Get") {
			w.Header().Set(headerCalled, "true")
		}
		if r.Method == http.MethodPost {
			answer(503, hint)(w, r)
		} else {
			answer(200, hint)(w, r)
		}
	}), leader)

	for request, want := range map[string]string{
		"POST " + addPath:             d.addresses[1],
		"GET /v1/members":             d.addresses[1],
		"GET /v1/status":              d.addresses[1],
		"POST /v2/json/app/query/Get": leader, // the program's own reply
	} {
		if got := send(t, "http://"+d.addresses[0], request); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want the address %s", request, got, want)
		}
	}
}

func TestTheSeedDecidesTheRateOfLosses(t *testing.T) {
	const updates = 20_000
	rates := map[float64]bool{}
	for seed := range uint64(12) {
		l, lost := newLosses(seed), 0.0
		for range updates {
			if l.next() != nil {
				lost++
			}
		}
		if rates[l.rate] = true; lost/updates < 0.8*l.rate || lost/updates > 1.2*l.rate {
			t.Errorf("seed %d has the rate %v, and loses %v", seed, l.rate, lost/updates)
		}
	}
	if len(rates) != len(lossRates) {
		t.Errorf("twelve seeds have only the rates %v", rates)
	}
}
