package httpapi

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

const (
	update  = "POST /v1/canisters/kv/update/put hi"
	query   = "POST /v1/canisters/kv/query/get hi"
	echoed  = `"reply_text":"hi"`
	refused = `"outcome":"refused"`
)

// handlerTest is a request in the form "METHOD PATH [BODY]", the expected response, and the expected backend calls.
type handlerTest struct {
	request     string
	code        int
	text, calls string
}

func (test handlerTest) check(t *testing.T, s *Server, f *fakeNode, header http.Header) {
	t.Helper()
	method, rest, _ := strings.Cut(test.request, " ")
	path, body, _ := strings.Cut(rest, " ")
	r, err := http.NewRequestWithContext(t.Context(), method, "http://"+s.Addr()+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	maps.Copy(r.Header, header)
	code, text, err := wire.Exchange(&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}, r)
	if err != nil || code != test.code || !strings.Contains(string(text), test.text) {
		t.Errorf("%q: got %d %s, %v; want %d with %s", test.request, code, text, err, test.code, test.text)
	}
	if got := f.recorded(); got != test.calls {
		t.Errorf("%q: backend calls are %q, want %q", test.request, got, test.calls)
	}
}

// Each request has the same effect whether it is sent to the leader or to a follower.
func TestHandlers_LeaderRoutes(t *testing.T) {
	const line = `{"canister":"kv","method":"put","text":%q}` + "\n"
	for _, test := range []handlerTest{
		{update, 200, echoed, "update kv 0.0"},
		{update + strings.Repeat("!", 15), 413, refused, "wait"},
		{query, 200, echoed, "wait; query kv"},
		{"GET /v1/canisters/kv/query/get?consistency=some", 400, refused, ""},
		{"POST /v1/canisters/kv \x00asm\x01\x00\x00\x00", 200, "replied", "compile; install kv 0.0"},
		{"POST /v1/canisters/kv?mode=other", 400, refused, ""},
		{"POST /v1/canisters/kv/stop", 200, "replied", "stop kv 0.0"},
		{"POST /v1/canisters/kv/start", 200, "replied", "start kv 0.0"},
		{"DELETE /v1/canisters/kv", 200, "replied", "delete kv 0.0"},
		{"POST /v1/canisters/kv/limits MemoryBytes=1KiB", 200, "MemoryBytes=1024", "limits kv 0.0"},
		{"GET /v1/canisters/kv/interface", 200, "service", "wait"},
		{"GET /v1/limits", 200, `"ArgBytes":16`, "wait"},
		{"GET /v1/members", 200, `"leader":"n1"`, "wait"},
		{`POST /v1/members {"action":"remove","id":"n3"}`, 200, "members", "remove n3"},
		{`POST /v1/members {"name":"n3"}`, 400, refused, ""},
		{"GET /v1/backup", 200, "pages", "wait; checkpoint"},
		{"GET /v1/backup?checkpoint=optional", 200, "pages", "wait; optional; checkpoint"},
		{fmt.Sprintf("POST /v1/messages "+line+line, "oh", "hi"), 200, echoed, "enqueue oh; enqueue hi"},
	} {
		leader := &fakeNode{id: "n1", leader: "n1"}
		test.check(t, serve(t, leader), leader, nil)

		leader = &fakeNode{id: "n1", leader: "n1"}
		follower := &fakeNode{id: "n2", leader: "n1", peers: []wire.Peer{{ID: "n1", HTTP: serve(t, leader).Addr()}}}
		test.check(t, serve(t, follower), leader, nil)
		if calls := follower.recorded(); calls != "" {
			t.Errorf("%q: the follower ran %q", test.request, calls)
		}
	}
}

func TestHandlers_NoLeader(t *testing.T) {
	for _, test := range []handlerTest{
		{update, 503, refused, ""},
		{query, 503, refused, ""},
		{"GET /v1/canisters/kv/query/get?consistency=stale&arg=hi", 200, echoed, "query kv"},
		{"GET /v1/backup?consistency=stale", 200, "pages", "checkpoint"},
		{"POST /v1/backup/hold?writer=7&after=9", 200, "{}", "hold 7 9"},
		{"GET /v1/status", 200, `"node":"n1"`, ""},
		{"GET /v1/cluster", 200, `"node":"n1"`, ""},
		{"GET /v1/logs", 200, `"next":1`, ""},
		{"POST /v1/audit", 200, `"node":"n1"`, ""},
		{"POST /v1/states?round=1", 409, refused, ""},
		{"GET /v1/sessions", 405, "use POST", ""},
		{"GET /v2", 404, refused, ""},
	} {
		f := &fakeNode{id: "n1"}
		test.check(t, serve(t, f), f, nil)
	}
}

func TestHandlers_BackendErrors(t *testing.T) {
	broken := errors.New("broken")
	for f, test := range map[*fakeNode]handlerTest{
		{err: wire.Refused(wire.ErrBusy)}: {update, 429, refused, "update kv 0.0"},
		{err: wire.Refused(broken)}:       {update, 503, `"leader":"n1"`, "update kv 0.0"},
		{err: wire.Refused(broken)}:       {query, 503, refused, "wait"},
		{err: wire.Refused(broken)}:       {"GET /v1/backup", 503, refused, "wait"},
		{err: broken}:                     {update, 504, `"outcome":"unknown"`, "update kv 0.0"},
		{err: &fsm.AuditError{}}:          {"POST /v1/audit", 409, refused, ""},
		{refusal: "unwanted"}:             {update, 403, "unwanted", ""},
		{down: broken}:                    {update, 503, refused, ""},
		{down: broken}:                    {"GET /v1/roots?from=7", 200, `"round":7`, ""},
	} {
		f.id, f.leader = "n1", "n1"
		test.check(t, serve(t, f), f, nil)
	}
}

// A node need not know the name by which its peers reach it. A request is forwarded once, with its session.
func TestForwardingByANameThatOnlyPeersKnow(t *testing.T) {
	leader := &fakeNode{id: "n1", leader: "n1"}
	addr := strings.Replace(serve(t, leader).Addr(), "127.0.0.1", "n1.example", 1)
	follower := serve(t, &fakeNode{id: "n2", leader: "n1", peers: []wire.Peer{{ID: "n1", HTTP: addr}}})
	handlerTest{update, 503, refused, ""}.check(t, follower, leader, http.Header{wire.HeaderForwarded: {"n3"}})
	session := http.Header{wire.HeaderSession: {"7"}, wire.HeaderSequence: {"2"}}
	handlerTest{update, 200, echoed, "update kv 7.2"}.check(t, follower, leader, session)
}
