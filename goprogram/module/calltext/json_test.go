package calltext

import (
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

func TestCallsInJSON(t *testing.T) {
	arg, d := []byte("[ {\"a\": [1,\n2]}, \"\u202e\x7f\" ]"), &candid.Description{}
	reply := func(r codec.JSONReply) string { return neutral.Reply("Put", r.Append(nil), d) }
	for _, c := range []struct{ got, want string }{
		{got: neutral.Call("Put", arg, d), want: `Put({"a":[1,2]}, "\u202e\u007f")`},
		{got: neutral.Call("put", []byte("[1]"), nil), want: `put("[1]")`}, // bytes for a module without an interface
		{got: reply(codec.JSONReply{Text: []byte(`{"id":"a"}`)}), want: `{"id":"a"}`},
		{got: reply(codec.JSONReply{Text: []byte("null")}), want: "ok"},
		{got: reply(codec.JSONReply{Text: []byte("busy"), Failed: true}), want: "busy"},
	} {
		if c.got != c.want {
			t.Errorf("got %s, want %s", c.got, c.want)
		}
	}
}
