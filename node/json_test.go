package node

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// goModule returns a module that looks like a built Go package, which would take seconds to build and compile. Its
// methods ignore their arguments. The one named by counter returns the number of its calls, up to 9.
func goModule(counter string) []byte {
	did := metadata.InterfaceHeader + metadata.JSONLine + `service : () -> {
  "crash" : () -> ();
  "describe" : (vec record { "a" : int64; "b" : int64 }, "text" : text) -> (text);
  "fail" : () -> (variant { Ok : null; Err : text });
  "last_id" : ("id" : nat64) -> (nat64) query;
  "` + counter + `" : () -> (nat8);
}`
	result := func(text string) string { return string(codec.JSONReply{Text: []byte(text)}.Append(nil)) }

	// Each reply has 256 bytes of memory, after those of the count and of the panic's text.
	var methods strings.Builder
	for i, m := range []struct{ export, reply string }{
		{"update describe", result(`"` + strings.Repeat("x", 100) + `"`)},
		{"update fail", string(codec.JSONReply{Text: []byte("busy"), Failed: true}.Append(nil))},
		{"update in_candid", "DIDL\x00\x00"},
		{"query last_id", result("18446744073709551615")},
		{"query " + metadata.ExamplesExport, result(`[[],[[],"'$(exit 1)\\<b>"],[],[0],[]]`)},
	} {
		fmt.Fprintf(&methods, `(data (i32.const %[1]d) "%[2]s")
  (func (export "canister_%[3]s") (call $append (i32.const %[1]d) (i32.const %[4]d)) (call $reply))`,
			256*(i+1), watEscape(m.reply), m.export, len(m.reply))
	}

	count := result("0")
	return fmt.Appendf(nil, `(module
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (import "ic0" "trap" (func $trap (param i32 i32)))
  (memory 1)
  (@custom "icp:public candid:service" "%[1]s")
  (@custom %[2]q "{\"methods\":{\"last_id\":\"LastID\"}}")
  (data (i32.const 0) "%[3]s")
  (data (i32.const 200) "panic: boom")
  (func (export "canister_update %[4]s")
    (i32.store8 (i32.const %[5]d) (i32.add (i32.load8_u (i32.const %[5]d)) (i32.const 1)))
    (call $append (i32.const 0) (i32.const %[6]d))
    (call $reply))
  (func (export "canister_update crash") (call $trap (i32.const 200) (i32.const 11)))
  %[7]s)`, watEscape(did), metadata.NamesSection, watEscape(count), counter, len(count)-1, len(count), &methods)
}

// olderGoModule is like goModule, with the interface of a module that takes no JSON.
func olderGoModule() []byte {
	return bytes.Replace(goModule("next"), []byte(watEscape(metadata.JSONLine)), nil, 1)
}

// watEscape returns text as the content of a string in WAT.
func watEscape(text string) string {
	return regexp.MustCompile("..").ReplaceAllString(fmt.Sprintf("%x", text), `\$0`)
}

// jsonCall is a request in JSON, and the beginning of its response in the form "CODE OUTCOME RESULT-OR-ERROR".
type jsonCall struct {
	path, body        string // a relative path is below /v2/json/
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
	path := call.path
	if !strings.HasPrefix(path, "/") {
		path = "/v2/json/" + path
	}

	var got, identity string
	var session uint64
	c.eventually("an answer to "+call.path, func() bool {
		url := "http://" + c.nodes[c.follower()].HTTPAddr() + path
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
	c.installModule(client, "app", goModule("next"))
	c.mustChange(client, "", fsm.Message{Kind: fsm.KindLimits, Arg: []byte("ArgBytes=20000 SessionReplyBytes=100")})

	c.run("outcomes", func(*testing.T) {
		for _, call := range []jsonCall{
			{path: "app/query/LastID", body: "[1]", want: "200 ok 18446744073709551615"},
			{path: "app/query/last_id?consistency=linearizable&arg=7", want: "200 ok 18446744073709551615"},
			{path: "app/update/Fail", want: "422 error busy"},
			{path: "app/update/Crash", want: "500 panic panic: boom"},
			{path: "app/query/Next", want: "400 refused bad request: Next is an update"},
			{path: "app/update/Describe", body: "[[], ", want: "400 refused bad request: Describe: invalid JSON"},
			{path: "app/update/Describe", body: strings.Repeat("[", 15000), want: "400 refused"},
			{path: "app/update/Describe", body: strings.Repeat(" ", 20001), want: "413 refused body has"},
			// A single argument gets brackets.
			{path: "app/query/LastID", body: strings.Repeat("1", 20000), want: "413 refused the arg"},
			{path: "/v1/json/app/update/Next",
				want: "404 refused there is nothing at /v1/json/app/update/Next: call Go programs below /v2/json"},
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
		request, _ := http.NewRequestWithContext(c.ctx, http.MethodGet, "http://"+c.addresses(0)[0]+"/v2/json", nil)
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
		for _, m := range report.Programs[0].Methods {
			if len(m.Parameters) == 0 {
				continue
			}
			words, err := exec.Command("sh", "-c", `curl() { printf '%s|' "$@"; }; `+m.Curl).CombinedOutput()
			got = append(got, fmt.Sprintf("%s%v %s%v", m.Name, m.Parameters, words, err))
		}
		url := request.URL.String()
		want := `describe[_ text] -d|[[],"'$(exit 1)\\<b>"]|` + url + "/app/update/describe|<nil>\n" +
			"LastID[id] -d|[0]|" + url + "/app/query/LastID|<nil>"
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
		upgrade := func(module []byte) {
			ctx := WithAccepted(c.ctx, "lost-heap", "broken-clients")
			upgrade := fsm.Message{Kind: fsm.KindUpgrade, Module: module}
			if r, err := c.session(client).Change(ctx, "app", upgrade); err != nil || r.Status != fsm.StatusReplied {
				t.Fatalf("%+v, %v", r, err)
			}
		}

		send(1, "Next", "[", "400 refused")
		send(1, "Next", "", "409 refused an invalid call has used this sequence number")
		send(2, "Describe", `[[], ""]`, "200 ok")
		send(2, "Describe", `[[], ""]`, "410 ran the call ran in round")
		send(3, "Fail", "", "422 error busy")
		send(3, "Fail", "", "422 error busy")
		send(4, "Next", "", "200 ok 1")
		send(3, "Fail", "", "410 unknown")

		c.stop(c.leader())
		send(4, "Next", "", "200 ok 1")
		send(5, "Next", "", "200 ok 2")

		// The program no longer takes the retry. The call has run, so it must not be refused.
		upgrade(goModule("step"))
		send(5, "Next", "", "200 ok 2")
		send(6, "Step", "", "200 ok 1")
		upgrade(olderGoModule())
		send(6, "Step", "", "200 ok 1")
		send(7, "Next", "", `409 refused the module of "app" was built by an earlier release`)

		// A result in Candid cannot be returned in JSON.
		jsonCall{path: "/v1/canisters/app/update/in_candid", session: session, sequence: 8, want: "200"}.check(c)
		send(8, "Next", "", "410 ran")
	})
}
