package httpapi

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// serveLagging starts a leader and a follower that has not applied a change that raised the limits. It returns the
// follower's server and the leader.
func serveLagging(t *testing.T) (*Server, *fakeNode) {
	leader := &fakeNode{id: "n1", leader: "n1"}
	peers := []wire.Peer{{ID: "n1", HTTP: serve(t, leader).Addr()}}
	return serve(t, &fakeNode{id: "n2", leader: "n1", lagging: true, peers: peers}), leader
}

// An operator raises a limit and repeats the call at once, on a follower that has not applied the change yet.
func TestLaggingFollowerUsesTheLeadersLimits(t *testing.T) {
	for _, test := range []handlerTest{
		{update, 200, echoed, "wait; update kv 0.0"},
		{query, 200, echoed, "wait; wait; query kv"},
		{"POST /v1/canisters/kv \x00asm\x01\x00\x00\x00", 200, "replied", "wait; compile; install kv 0.0"},
	} {
		follower, leader := serveLagging(t)
		test.check(t, follower, leader, nil)
	}
	alone := &fakeNode{id: "n2", lagging: true}
	handlerTest{update, 413, refused, ""}.check(t, serve(t, alone), alone, nil)
}

// The follower's ArgBytes is 1 and the leader's 16. A signed request of the allowed size is read, and fails to decode.
func TestNewestLimitIsExact(t *testing.T) {
	const call, signed = "/v1/canisters/kv/update/put", "/api/v2/canister/aaaaa-aa/call"
	for _, test := range []struct {
		path       string
		size, code int
		calls      string
	}{
		{call, 1, 200, "update kv 0.0"},
		{call, 16, 200, "wait; update kv 0.0"},
		{call, 17, 413, "wait"},
		{call, 1 << 16, 413, "wait"},
		{signed, envelope.MaxOverheadBytes + 1, 400, ""},
		{signed, envelope.MaxOverheadBytes + 16, 400, "wait"},
		{signed, envelope.MaxOverheadBytes + 17, 413, "wait"},
	} {
		for _, announced := range []bool{true, false} {
			t.Run(fmt.Sprintf("%d bytes, announced %v", test.size, announced), func(t *testing.T) {
				follower, leader := serveLagging(t)
				var body io.Reader = strings.NewReader(strings.Repeat("!", test.size))
				if !announced {
					body = io.MultiReader(body)
				}
				r, err := http.NewRequestWithContext(t.Context(), "POST", "http://"+follower.Addr()+test.path, body)
				if err != nil {
					t.Fatal(err)
				}
				r.Header.Set("Content-Type", cborType)
				r.Header.Set("Expect", "100-continue")
				transport := &http.Transport{DisableKeepAlives: true, ExpectContinueTimeout: stallTimeout}
				code, text, err := wire.Exchange(&http.Client{Transport: transport}, r)
				if calls := leader.recorded(); err != nil || code != test.code || calls != test.calls {
					t.Errorf("got %d %s, %v, with the calls %q; want %d with %q",
						code, text, err, calls, test.code, test.calls)
				}
			})
		}
	}
}

// A new leader may not have applied the change either. Streams always end on the leader.
func TestNewLeaderAppliesLimitsBeforeRefusing(t *testing.T) {
	for _, test := range []handlerTest{
		{update, 200, echoed, "wait; update kv 0.0"},
		{`POST /v1/messages {"canister":"kv","method":"put","text":"hi"}`, 200, echoed, "wait; enqueue hi"},
	} {
		leader := &fakeNode{id: "n1", leader: "n1", lagging: true}
		test.check(t, serve(t, leader), leader, nil)
	}
}
