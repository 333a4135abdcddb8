package node

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/goprogram/metadata"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// goModule returns a module that looks like a built Go package, which would take seconds to build and compile. The
// method next counts its calls in the result's only field. param is the type of its parameter.
func goModule(t *testing.T, param, field string) []byte {
	t.Helper()
	escape := func(text string) string {
		return regexp.MustCompile("..").ReplaceAllString(fmt.Sprintf("%x", text), `\$0`)
	}
	encode := func(text string) string {
		reply, err := candid.Encode(text, nil)
		if err != nil {
			t.Fatal(err)
		}
		return string(reply)
	}
	count := encode(`(variant { Ok = record { ` + field + ` = 0 : nat8 } })`)
	failure := encode(`(variant { Err = "busy" })`)
	did := metadata.InterfaceHeader + `type Odd = text; //lockstep:examples ["'$(exit 1)\\<b>"]
service : () -> {
  "next" : ("step" : ` + param + `) -> (variant { Ok : record { ` + field + ` : nat8 }; Err : text });
  "echo_id" : ("id" : nat64) -> (nat64) query;
  "echo" : (vec record { "a" : int64; "b" : int64 }, "text" : Odd) -> (vec record { "a" : int64; "b" : int64 }, Odd);
  "fail" : () -> (variant { Ok : null; Err : text });
  "crash" : () -> ();
  "invariant_false" : () -> (bool) query;
}`
	return fmt.Appendf(nil, `(module
  (import "ic0" "msg_arg_data_size" (func $size (result i32)))
  (import "ic0" "msg_arg_data_copy" (func $copy (param i32 i32 i32)))
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (import "ic0" "msg_reject" (func $reject (param i32 i32)))
  (import "ic0" "trap" (func $trap (param i32 i32)))
  (memory 1)
  (@custom "icp:public candid:service" "%[1]s")
  (@custom %[2]q "{\"methods\":{\"echo_id\":\"EchoID\"}}")
  (data (i32.const 0) "%[3]s")
  (data (i32.const 100) "%[4]s")
  (data (i32.const 200) "panic: boom")
  (func $echo (export "canister_update echo") (export "canister_query echo_id")
    (call $copy (i32.const 300) (i32.const 0) (call $size))
    (call $append (i32.const 300) (call $size))
    (call $reply))
  (func (export "canister_update next")
    (i32.store8 (i32.const %[5]d) (i32.add (i32.load8_u (i32.const %[5]d)) (i32.const 1)))
    (call $append (i32.const 0) (i32.const %[6]d))
    (call $reply))
  (func (export "canister_update fail") (call $append (i32.const 100) (i32.const %[7]d)) (call $reply))
  (func (export "canister_update crash") (call $trap (i32.const 200) (i32.const 11)))
  (func (export "canister_query invariant_false") (call $reject (i32.const 207) (i32.const 4))))`,
		escape(did), metadata.NamesSection, escape(count), escape(failure), len(count)-1, len(count), len(failure))
}

// jsonCall is a request in JSON, and the beginning of its response in the form "CODE OUTCOME RESULT-OR-ERROR".
type jsonCall struct {
	v2                bool // below /v2/json, and not /v1/json
	path, body        string
	session, sequence uint64
	identity          string
	want              string
}

// jsonResponse is a whole response in that form, and its session with the cluster's identity.
type jsonResponse struct {
	text, identity string
	session        uint64
}

// check sends the call to a follower, again after an election.
func (call jsonCall) check(c *cluster) jsonResponse {
	c.t.Helper()
	prefix := "/v1/json/"
	if call.v2 {
		prefix = "/v2/json/"
	}

	var got, identity string
	var session uint64
	c.eventually("an answer to "+call.path, func() bool {
		url := "http://" + c.nodes[c.follower()].HTTPAddr() + prefix + call.path
		request, err := http.NewRequestWithContext(c.ctx, http.MethodPost, url, strings.NewReader(call.body))
		if err != nil {
			c.t.Fatal(err)
		}
		request.Header.Set(wire.HeaderSession, fmt.Sprint(call.session))
		request.Header.Set(wire.HeaderSequence, fmt.Sprint(call.sequence))
		request.Header.Set(wire.HeaderIdentity, call.identity)
		response, body, err := wire.ReadResponse(c.http, request)
		var answer struct {
			Outcome, Error string
			Result         json.RawMessage
			Session        uint64
		}
		if err != nil || json.Unmarshal(body, &answer) != nil {
			c.t.Fatalf("%s: %s, %v", call.path, body, err)
		}
		code := response.StatusCode
		identity = response.Header.Get(wire.HeaderIdentity)
		got = fmt.Sprintf("%d %s %s%s", code, answer.Outcome, []byte(answer.Result), answer.Error)
		session = answer.Session
		return code != http.StatusServiceUnavailable && code != http.StatusGatewayTimeout
	})
	if !strings.HasPrefix(got, call.want) || regexp.MustCompile(`(?i)candid|-cai|cycles`).MatchString(got) {
		c.t.Errorf("%s %.60s (sequence %d): got %.300s, want %s", call.path, call.body, call.sequence, got, call.want)
	}
	return jsonResponse{text: got, session: session, identity: identity}
}

func TestCallsInJSON(t *testing.T) {
	c, client := startCounting(t, 3, 0, nil)
	c.installModule(client, "app", goModule(t, "nat8", "count"))
	c.mustChange(client, "", fsm.Message{Kind: fsm.KindLimits, Arg: []byte("ArgBytes=20000 SessionReplyBytes=100")})

	c.run("outcomes", func(*testing.T) {
		for _, call := range []jsonCall{
			{path: "app/query/EchoID", body: "[18446744073709551615]", want: "200 ok 18446744073709551615"},
			{path: "app/query/echo_id?consistency=linearizable&arg=7", want: "200 ok 7"},
			{path: "app/update/Echo", body: `[[{"A": -9007199254740993}], "é"]`,
				want: `200 ok [[{"a":-9007199254740993,"b":0}],"é"]`},
			{path: "app/update/Fail", want: "422 error busy"},
			{path: "app/query/InvariantFalse", want: "422 error boom"},
			{path: "app/update/Crash", want: "500 panic panic: boom"},
			{path: "app/query/Next", body: "[1]", want: "400 refused bad request: Next is an update"},
			{path: "app/update/Next", body: "[256]", want: "400 refused bad request: Next: argument 1: 256 does not fit"},
			{path: "app/update/Echo", body: "[[], \"\xff\"]", want: "400 refused bad request: invalid JSON"},
			{path: "app/update/Echo", body: strings.Repeat("[", 15000), want: "400 refused"},
			{path: "app/update/Echo", body: strings.Repeat(" ", 20001), want: "413 refused body has"},
			{path: "app/update/Echo", body: "[[" + strings.Repeat("{},", 2000) + `{}], ""]`, want: "413 refused the arg"},
			{path: "app/update/Missing", want: `404 refused the program has no method "Missing"`},
			{path: "missing/update/Next", want: `404 refused there is no program "missing"`},
			{path: "counter/update/add", want: `404 refused "counter" is not a Go package`},
			{path: "app/update/Fail", session: 1 << 40, sequence: 1, want: "410 unknown session"},
		} {
			call.check(c)
		}
	})

	c.run("the listed commands work in a shell", func(t *testing.T) {
		c.agree()
		request, _ := http.NewRequestWithContext(c.ctx, http.MethodGet, "http://"+c.addresses(0)[0]+"/v1/json", nil)
		_, list, err := wire.Exchange(c.http, request)
		var report struct {
			Programs []struct {
				Methods []struct {
					Name, Curl string
					Parameters []string
				}
			}
		}
		if err != nil || json.Unmarshal(list, &report) != nil || len(report.Programs) != 1 {
			t.Fatalf("want one program, got %s, %v", list, err)
		}

		var got []string
		for _, m := range report.Programs[0].Methods[1:3] {
			words, err := exec.Command("sh", "-c", `curl() { printf '%s|' "$@"; }; `+m.Curl).CombinedOutput()
			got = append(got, fmt.Sprintf("%s%v %s%v", m.Name, m.Parameters, words, err))
		}
		url := request.URL.String()
		want := `echo[_ text] -d|[[],"'$(exit 1)\\<b>"]|` + url + "/app/update/echo|<nil>\n" +
			"EchoID[id] -d|[0]|" + url + "/app/query/EchoID|<nil>"
		if got := strings.Join(got, "\n"); got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	})

	c.run("a client of another cluster gets no stored result", func(t *testing.T) {
		opened := jsonCall{path: "sessions", want: "200 ok"}.check(c)
		if want := c.nodes[c.leader()].Status().Identity; opened.identity != want || want == "" {
			t.Errorf("the session is of the cluster %q, want %q", opened.identity, want)
		}

		call := jsonCall{path: "app/update/Fail", session: opened.session, sequence: 1, identity: opened.identity,
			want: "422 error busy"}
		call.check(c)
		call.identity, call.want = strings.Repeat("0", 32), "412 refused the request is for the cluster"
		call.check(c)
	})

	c.run("exactly once", func(t *testing.T) {
		session := jsonCall{path: "sessions", want: "200 ok"}.check(c).session
		send := func(sequence uint64, method, body, want string) {
			t.Helper()
			jsonCall{path: "app/update/" + method, body: body, session: session, sequence: sequence, want: want}.check(c)
		}
		upgrade := func(param, field string) {
			ctx := WithAccepted(c.ctx, "lost-heap", "broken-clients")
			upgrade := fsm.Message{Kind: fsm.KindUpgrade, Module: goModule(t, param, field)}
			if r, err := c.session(client).Change(ctx, "app", upgrade); err != nil || r.Status != fsm.StatusReplied {
				t.Fatalf("%+v, %v", r, err)
			}
		}

		send(1, "Next", "[]", "400 refused")
		send(1, "Next", "[1]", "409 refused an invalid call has used this sequence number")
		long := `[[], "` + strings.Repeat("x", 100) + `"]`
		send(2, "Echo", long, "200 ok")
		send(2, "Echo", long, "410 ran the call ran in round")
		send(3, "Fail", "", "422 error busy")
		send(3, "Fail", "", "422 error busy")
		send(4, "Next", "[1]", `200 ok {"count":1}`)
		send(3, "Fail", "", "410 unknown")

		c.stop(c.leader())
		send(4, "Next", "[1]", `200 ok {"count":1}`)
		send(5, "Next", "[1]", `200 ok {"count":2}`)

		// The retry no longer fits the method. It has run, so it must not be refused.
		upgrade("text", "count")
		send(5, "Next", "[1]", `200 ok {"count":2}`)
		upgrade("nat8", "total")
		send(5, "Next", "[1]", fmt.Sprintf(`410 ran {"%d":2}`, candid.Hash("count")))
		send(6, "Next", "[1]", `200 ok {"total":1}`)
	})
}
