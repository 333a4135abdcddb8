package commandcalls

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/lockstep-raft/lockstep/chaos/agent"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/sender"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
)

// harness is a Recorder that keeps its events as short texts.
type harness struct {
	Recorder
	t      *testing.T
	events []string
}

func newHarness(t *testing.T) *harness {
	h, ops := &harness{t: t}, uint64(0)
	h.NewOp = func() uint64 { ops++; return ops }
	h.Record = func(e history.Event) {
		if err := e.Validate(); err != nil || !e.Command {
			t.Errorf("%+v: error %v", e, err)
		}
		text := fmt.Sprintf("%d %s %s %s", e.Op, e.Outcome, e.Text, e.Data.Bytes)
		if e.Kind == history.Invoked {
			text = fmt.Sprintf("%d %s %s(%s) %s", e.Op, e.Class, e.Text, e.Data.Bytes, e.Caller)
		}
		if e.Session != 0 && !history.IsRequest(e.Session) {
			text += fmt.Sprintf(" %d/%d", e.Session, e.Sequence)
		}
		h.events = append(h.events, strings.Join(strings.Fields(text), " "))
	}
	return h
}

// exchange passes "METHOD URL [HEADER=VALUE]…" and a response through the middleware, a byte at a time.
func (h *harness) exchange(request, body string, code int, response string) {
	words := strings.Fields(request)
	r := httptest.NewRequest(words[0], words[1], iotest.OneByteReader(strings.NewReader(body)))
	for _, header := range words[2:] {
		name, value, _ := strings.Cut(header, "=")
		r.Header.Set(name, value)
	}
	got := httptest.NewRecorder()
	h.Wrap(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if forwarded, err := io.ReadAll(r.Body); string(forwarded) != body || err != nil {
			h.t.Errorf("%s: the body is forwarded as %q, error %v", request, forwarded, err)
		}
		w.WriteHeader(code)
		for i := range len(response) {
			_, _ = w.Write([]byte{response[i]})
		}
	})).ServeHTTP(got, r)
	if got.Code != code || got.Body.String() != response {
		h.t.Errorf("%s: the response is relayed as %d %q", request, got.Code, got.Body)
	}
}

func (h *harness) want(events ...string) {
	h.t.Helper()
	if !slices.Equal(h.events, events) {
		h.t.Errorf("got\n%s\nwant\n%s", strings.Join(h.events, "\n"), strings.Join(events, "\n"))
	}
}

func TestRequests(t *testing.T) {
	const replied, put = `{"status":"replied","reply":"b2s=","round":4}`, "POST /v1/canisters/kv/update/put"
	for _, c := range []struct {
		request, body  string
		code           int
		response, want string
	}{
		{put + " Lockstep-Session=6 Lockstep-Sequence=2 Lockstep-Caller=rrkah-fqaaa-aaaaa-aaaaq-cai", "a=1", 200, replied,
			"1 update kv.put(a=1) rrkah-fqaaa-aaaaa-aaaaq-cai 6/2|1 ok replied ok"},
		{put + " Lockstep-Caller=" + strings.Repeat("x", 99), "", 400, `{"error":"bad","outcome":"refused"}`,
			"1 update kv.put()|1 refused bad"},
		{put, "", 504, `{"error":"lost","outcome":"unknown"}`, "1 update kv.put()|1 unknown lost"},
		{put, "", 200, replied[:20], "1 update kv.put()|1 unknown the response is incomplete or not readable"},
		{"GET /v1/canisters/kv/query/get?arg=a&consistency=stale", "", 200, `{"status":"trapped","text":"oh"}`,
			"1 " + history.StaleQuery.String() + " kv.get(a)|1 ok trapped: oh"},
		{"POST /v1/canisters/kv?mode=upgrade Lockstep-Arg=v2", "module", 200, replied,
			"1 update kv:upgrade(v2)|1 ok replied ok"},
		{"POST /v1/canisters/kv?mode=guarded-upgrade", "module", 200, replied, "1 update kv:upgrade()|1 ok replied ok"},
		{"DELETE /v1/canisters/kv", "", 200, replied, "1 update kv:delete()|1 ok replied ok"},
		{"DELETE /v1/canisters/kv?canisterId=aaaaa-aa", "", 200, replied, "1 update kv:delete()|1 ok replied ok"},
		{"POST /v2/json/kv/update/PutID Lockstep-Session=6 Lockstep-Sequence=2", "[1]", 200,
			`{"outcome":"ok","result":{"a":1},"status":"replied","round":4}`, `1 update kv.put_id([1]) 6/2|1 ok replied {"a":1}`},
		{"GET /v2/json/kv/query/Get?arg=1", "", 500, `{"outcome":"panic","error":"oh","status":"trapped"}`,
			"1 query kv.get(1)|1 ok trapped: oh"},
		{"POST /v2/json/kv/update/put", "", 400, `{"error":"bad","outcome":"refused"}`, "1 update kv.put()|1 refused bad"},
		{"POST /v2/json/kv/update/put", "", 504, `{"error":"lost","outcome":"unknown"}`, "1 update kv.put()|1 unknown lost"},
		{"POST /v2/json/sessions", "", 200, `{"outcome":"ok","session":2,"status":"replied"}`, ""},
		{"GET /v1/canisters/kv/interface", "", 200, "{}", ""},
		{"POST http://kv.localhost/v1/canisters/kv/update/put", "", 200, replied, ""},
	} {
		h := newHarness(t)
		h.exchange(c.request, c.body, c.code, c.response)
		h.want(strings.FieldsFunc(c.want, func(r rune) bool { return r == '|' })...)
	}
}

// Otherwise a method that only ever returns errors would pass as tested.
func TestGoErrorInJSONIsRecordedAsAnError(t *testing.T) {
	e := jsonResult(history.Update, []byte(`{"outcome":"error","error":"busy","status":"replied","round":4}`))
	if class := callresult.Of(e.Text, []byte(e.Data.Bytes), nil); class != callresult.ErrorReply || e.Ran != 4 {
		t.Errorf("%+v has the class %d, want an error reply in round 4", e, class)
	}
}

// Outcomes come in any order, and a line without one has not run only if the replica says so.
func TestStreams(t *testing.T) {
	const lines = `{"canister":"kv","method":"put","text":"a=1"}` + "\r\n\n  invalid\r" +
		`{"canister":"kv","method":"get","arg":"YQ==","query":true}` + "\n" + `{"id":9,"canister":"kv","method":"last"}`
	const outcomes = `{"id":3,"code":200,"status":"replied","reply":"MQ=="}
{"id":2,"code":400,"error":"invalid","outcome":"refused"}
{"id":1,"code":504,"error":"lost","outcome":"unknown"}
`
	for end, last := range map[string]string{
		"": "3 unknown the stream broke", `{"end":"stopping"}` + "\n": "3 refused the stream ended: stopping"} {
		h := newHarness(t)
		h.exchange("POST /v1/messages", lines, 200, outcomes+end)
		h.want("1 update kv.put(a=1)", "2 query kv.get(a)", "3 update kv.last()", "2 ok replied 1", "1 unknown lost", last)
	}

	h, same := newHarness(t), `{"id":1,"canister":"kv","method":"put"}`+"\n"
	h.exchange("POST /v1/messages", same+same, 200, `{"id":1,"code":200,"status":"replied"}`+"\n")
	h.want("1 update kv.put()", "2 update kv.put()", "1 unknown another line has the same id",
		"2 unknown another line has the same id")
}

func TestSignedCallEndsWhenItsStatusIsRead(t *testing.T) {
	h, a := newHarness(t), new(agent.Agent)
	send := func(r agent.Request, code int, response any) {
		h.exchange("POST "+r.Path, string(r.Body), code, string(envelope.Marshal(response)))
	}
	call := a.Sign(nil, envelope.Content{Type: envelope.Call, Method: "put", Arg: []byte("a=1")})
	send(call, http.StatusAccepted, nil)
	send(a.Sign(nil, envelope.Content{Type: envelope.Query, Method: "get"}), http.StatusOK,
		map[string]any{"status": "replied", "reply": map[string]any{"arg": []byte("1")}})

	poll := a.Sign(nil, envelope.Content{Type: envelope.ReadState,
		Paths: envelope.Paths{{envelope.Blob("request_status"), call.ID[:]}}})
	for _, field := range []string{"status", "reply", "reply"} {
		tree := any([]any{3, []byte("done")})
		for _, label := range []string{field, string(call.ID[:]), "request_status"} {
			tree = []any{2, []byte(label), tree}
		}
		certificate := envelope.Marshal(map[string]any{"tree": tree, "signature": make([]byte, 48)})
		send(poll, http.StatusOK, map[string]any{"certificate": certificate})
	}
	h.want("1 update aaaaa-aa.put(a=1)", "2 query aaaaa-aa.get()", "2 ok replied 1", "1 ok replied done")
}

// The checks compare a digest with that of the replicas' reply.
func TestJSONRevealsTheReply(t *testing.T) {
	for body, reply := range map[string]codec.JSONReply{
		`{"outcome":"ok","result":{"a":"\u003c"},"status":"replied"}`: {Text: []byte(`{"a":"\u003c"}`)},
		`{"outcome":"error","error":"\u003c","status":"replied"}`:     {Text: []byte("<"), Failed: true},
		`{"outcome":"error","error":"","error_is":["a.B","a.C"],"status":"replied"}`: {Failed: true,
			Sentinels: []string{"a.B", "a.C"}},
	} {
		want := sender.Digest(fsm.StatusReplied, reply.Append(nil), "")
		if got := jsonResult(history.Update, []byte(body)).Digest; got != want {
			t.Errorf("%s has the digest %v, want %v", body, got, want)
		}
	}
}
