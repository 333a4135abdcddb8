package node

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/agent"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// A chaos run passes a user's command only if it called a canister. Most requests that reach none have status 200.
func TestOnlyCallsOfCanistersAreMarked(t *testing.T) {
	c := configureCluster(t, 1, func(*Config) {})
	c.start(0)
	c.installProbe(c.client())
	u := c.user(0, nil)
	everyRoute := func(name string, id []byte, update, query string, want wire.CallMark) {
		t.Helper()
		c.wantMark(want, "POST /v1/canisters/"+name+"/update/"+update, nil)
		c.wantMark(want, "GET /v1/canisters/"+name+"/query/"+query, nil)
		c.wantMark(want, "POST /v1/messages", fmt.Appendf(nil, `{"canister":%q,"method":%q}`, name, update))
		c.wantMark(want, "POST /v1/messages",
			fmt.Appendf(nil, `{"canister":%q,"method":%q,"query":true}`, name, query))
		call := func() agent.Request {
			return u.Sign(id, envelope.Content{Type: envelope.Call, Canister: id, Method: update})
		}
		for _, r := range []agent.Request{call(), at(call(), "v4", "v2"),
			u.Sign(id, envelope.Content{Type: envelope.Query, Canister: id, Method: query})} {
			c.wantMark(want, "POST "+r.Path, r.Body)
		}
	}
	for _, update := range []string{"increment", "later", "fail", "refuse", "mute"} {
		everyRoute("probe", probe, update, "count", wire.CalledNow)
	}
	everyRoute("probe", probe, "absent", "absent", wire.NotCalled)
	everyRoute("probe", probe, "hidden", "absent", wire.NotCalled) // canister_inspect_message refuses it
	everyRoute("missing", canister.Principal(9), "increment", "count", wire.NotCalled)
	c.wantMark(wire.CalledNow, "GET / probe.localhost", nil)
	c.wantMark(wire.NotCalled, "GET / missing.localhost", nil)
	c.wantMark(wire.NotCalled, "GET /v1/canisters/probe/interface", nil)

	signed := u.request(envelope.Call, "increment")
	c.wantMark(wire.CalledNow, "POST "+signed.Path, signed.Body)
	c.wantMark(wire.CalledEarlier, "POST "+signed.Path, signed.Body)
	session, err := c.client().OpenSession(c.ctx)
	if err != nil {
		t.Fatal(err)
	}
	line := fmt.Appendf(nil, `{"canister":"probe","method":"increment","session":%d,"sequence":1}`, session.ID())
	c.wantMark(wire.CalledNow, "POST /v1/messages", line)
	c.wantMark(wire.NotCalled, "POST /v1/messages", line)

	arg, err := candid.Encode(fmt.Sprintf("(record { canister_id = principal %q })", canister.PrincipalText(probe)), nil)
	if err != nil {
		t.Fatal(err)
	}
	stop := u.Sign(probe, envelope.Content{Type: envelope.Call, Canister: []byte{}, Method: "stop_canister", Arg: arg})
	c.wantMark(wire.NotCalled, "POST "+stop.Path, stop.Body)
	everyRoute("probe", probe, "increment", "count", wire.NotCalled)
}

// wantMark sends "METHOD PATH [HOST]" to the first node, and checks the mark of the response.
func (c *cluster) wantMark(want wire.CallMark, request string, body []byte) {
	c.t.Helper()
	words := strings.Fields(request)
	r, err := http.NewRequestWithContext(c.ctx, words[0], "http://"+c.nodes[0].HTTPAddr()+words[1],
		bytes.NewReader(body))
	if err != nil {
		c.t.Fatal(err)
	}
	if len(words) > 2 {
		r.Host = words[2]
	}
	if strings.HasPrefix(words[1], "/api/") {
		r.Header.Set("Content-Type", "application/cbor")
	}
	response, err := c.http.Do(r)
	if err != nil {
		c.t.Fatal(err)
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	got := wire.CallMark(response.Header.Get(wire.HeaderCalled))
	if bytes.Contains(answer, []byte(`"called":true`)) {
		got = wire.CalledNow
	}
	if got != want || err != nil {
		c.t.Errorf("%s with %.200q: marked %q, want %q: %s %.200q %v", request, body, got, want, response.Status,
			answer, err)
	}
}
