package httpapi

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

func followerOf(t *testing.T, leader string) *Server {
	return serve(t, &fakeNode{id: "n2", leader: "n1", peers: []wire.Peer{{ID: "n1", HTTP: leader}}})
}

// headerOf sends "METHOD PATH [BODY]" to s, and returns the header of the response.
func headerOf(t *testing.T, s *Server, request string) http.Header {
	t.Helper()
	method, rest, _ := strings.Cut(request, " ")
	path, body, _ := strings.Cut(rest, " ")
	r, err := http.NewRequestWithContext(t.Context(), method, "http://"+s.Addr()+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", cborType)
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	return response.Header
}

func TestForwardingKeepsRetryAfter(t *testing.T) {
	for _, refusal := range []error{wire.ErrBusy, errors.New("deposed")} {
		follower := followerOf(t, serve(t, &fakeNode{id: "n1", leader: "n1", err: wire.Refused(refusal)}).Addr())
		for _, request := range []string{update, query, "GET /v1/limits", "GET /v1/members", "GET /v1/backup"} {
			h := headerOf(t, follower, request)
			if h.Get("Retry-After") != "1" || h.Get("Content-Type") != "application/json" {
				t.Errorf("%q, refused with %q, has the headers %v", request, refusal, h)
			}
		}
	}
}

func TestForwardingKeepsTheCallMark(t *testing.T) {
	leader := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		markCalled(w, wire.CalledEarlier)
	}))
	defer leader.Close()
	follower, id := followerOf(t, leader.Listener.Addr().String()), canister.Principal(1)
	e, _ := (*envelope.Identity)(nil).Sign(envelope.Content{Type: envelope.Call, Expiry: 1, Canister: id, Method: "put",
		Arg: []byte{}})
	call := "POST /api/v4/canister/" + canister.PrincipalText(id) + "/call " + string(envelope.Marshal(e))
	for _, request := range []string{update, query, call} {
		if h := headerOf(t, follower, request); h.Get(wire.HeaderCalled) != string(wire.CalledEarlier) {
			t.Errorf("%q has the headers %v", request, h)
		}
	}
}

func TestResponsesNameTheNodeAndItsLeader(t *testing.T) {
	_, leader := serveGo(t, codec.JSONReply{Text: []byte("null")}.Append(nil), 1<<20)
	for id, s := range map[string]*Server{"n1": leader, "n2": followerOf(t, leader.Addr())} {
		for _, request := range []string{`POST /v2/json/app/update/Put "a"`, "GET /v1/roots?max=1"} {
			if h := headerOf(t, s, request); h.Get(wire.HeaderNode) != id || h.Get(wire.HeaderLeader) != "n1" {
				t.Errorf("%s at %s has the headers %v", request, id, h)
			}
		}
	}
}

// The probe's own outcome is unknown, but the request that waited for it has not been sent.
func TestBrokenProbeIsARefusal(t *testing.T) {
	leader := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		panic(http.ErrAbortHandler)
	}))
	defer leader.Close()
	follower := followerOf(t, leader.Listener.Addr().String())
	follower.cfg.ElectionTimeout = -time.Hour // no contact is recent enough

	_, err := follower.leaderFor(httptest.NewRequest(http.MethodPost, "/", nil))
	if err == nil || wire.OutcomeOf(err) != wire.OutcomeRefused {
		t.Errorf("got %v, with the outcome %v", err, wire.OutcomeOf(err))
	}
}
