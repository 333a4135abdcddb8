//go:build cgo

package gobuild

import (
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/candidjson"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

// callJSON calls a method with a JSON array of arguments, and returns its reply as JSON.
func (u *upgraded) callJSON(method, args string) string {
	u.Helper()
	m := u.module.Interface.Methods[method]
	arg, err := candidjson.Encode(args, m.Args)
	u.check(err)
	result := u.apply(fsm.Message{Kind: fsm.KindUpdate, Method: method, Arg: arg}, "^replied")
	reply, err := candidjson.Decode(result.Reply, m.Results)
	u.check(err)
	return reply
}

func TestProtobufMessages(t *testing.T) {
	longtest.Require(t, "compiles a Go module")

	// The package gets this project's version of protobuf, which the module cache has.
	files := map[string]string{}
	for name, path := range map[string]string{"go.mod": "../../go.mod", "go.sum": "../../go.sum",
		"messages.go": "testdata/messages/messages.go"} {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		files[name] = string(text)
	}
	files["go.mod"] = "module messages\ngo 1.24\nrequire " +
		regexp.MustCompile(`google.golang.org/protobuf v\S+`).FindString(files["go.mod"])

	u := startProgram(t, testfiles.Write(t, files), canister.OptBaseline)
	if !slices.Equal(u.module.LeftOut, []string{"Subscribe"}) || len(u.warnings) != 1 {
		t.Errorf("%v are left out, with the warnings %q; want only Subscribe", u.module.LeftOut, u.warnings)
	}
	u.install(fsm.KindInstall)

	const list = `{"kind":{"list_value":{"values":[{"kind":{"string_value":"x"}},{"kind":null}]}}}`
	if size := u.callJSON("put", `["k", `+list+`, "2030-01-31T12:00:00.5Z"]`); size != "9" {
		t.Errorf("the encoding has %s bytes, want 9", size)
	}
	for range 2 {
		for _, c := range []struct{ method, args, want string }{
			{"get", `["k"]`, list},
			{"get", `["first"]`, `{"kind":{"bool_value":true}}`},
			{"get", `["none"]`, "null"},
			{"last", `[{}]`, `"2030-01-31T12:00:00.5Z"`},
		} {
			if got := u.callJSON(c.method, c.args); got != c.want {
				t.Errorf("%s %s returns %s, want %s", c.method, c.args, got, c.want)
			}
		}

		// A call in JSON has the messages in protojson.
		put := []byte(`["j", ["x", "y"], "2030-01-31T12:00:00.5Z"]`)
		u.apply(fsm.Message{Kind: fsm.KindUpdate, Method: "put", Arg: put}, "^replied")
		for _, c := range []struct{ method, args, want string }{
			{"get", `["j"]`, `["x","y"]`},
			{"last", `[{}]`, `"2030-01-31T12:00:00.5Z"`},
		} {
			result := u.apply(fsm.Message{Kind: fsm.KindUpdate, Method: c.method, Arg: []byte(c.args)}, "^replied")
			if got, _ := codec.ParseJSONReply(result.Reply); string(got.Text) != c.want {
				t.Errorf("%s %s in JSON returns %s, want %s", c.method, c.args, got.Text, c.want)
			}
		}
		u.upgrade()
	}
}
