package httpapi

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

var wideInterface = metadata.InterfaceHeader + metadata.JSONLine + `service : () -> {
  "fits" : (vec nat8) -> (vec record { "` + strings.Repeat("long", 50) + `" : bool }) query;
  "fill" : (vec record { a : int64; b : int64; c : int64; d : int64 }) -> () query;
  "put" : (text) -> ();
}`

// serveGo starts a server whose canisters are Go programs with wideInterface.
func serveGo(t *testing.T, reply []byte, queueBytes int) (*fakeNode, *Server) {
	f := &fakeNode{id: "n1", leader: "n1", did: wideInterface, reply: reply, queueBytes: queueBytes}
	return f, serve(t, f)
}

// postJSON returns the status of a response.
func postJSON(t *testing.T, s *Server, path, body string) int {
	response, err := http.Post("http://"+s.Addr()+path, "", strings.NewReader(body))
	if err != nil {
		t.Error(err)
		return 0
	}
	defer response.Body.Close()
	return response.StatusCode
}

func TestJSONReadsOnlyBeforeARefusal(t *testing.T) {
	for path, want := range map[string]string{
		"/v2/json/app/update/Put": "200 update app 0.0",
		"/v2/json/app/update/Put?canisterId=ryjl3-tyaaa-aaaaa-aaaba-cai": "200 update app 0.0",
		"/v2/json/app/update/Put?exact=1":                                "200 update app 0.0",
		"/v2/json/app/update/Put?exact=yes":                              "400 wait",
		"/v2/json/app/update/Missing":                                    "404 wait",
	} {
		f, s := serveGo(t, codec.JSONReply{Text: []byte("null")}.Append(nil), 1<<20)
		code := postJSON(t, s, path, `"a"`)
		if got := fmt.Sprint(code, " ", f.recorded()); got != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}

// An upgrade to the module of an earlier release may come between the server's check and the call.
func TestJSONExplainsTheRejectionOfAnOlderModule(t *testing.T) {
	_, err := codec.Decode([]byte("[]"), nil)
	rejected := wire.Answer{Status: fsm.StatusRejected, Text: err.Error(), Fuel: 1}
	if j := answerOf(goResult{Answer: rejected, canister: "app"}); !strings.Contains(*j.Error, "build it again") {
		t.Errorf("got %s: %s", j.Outcome, *j.Error)
	}
}
