package callprint

import (
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

func TestJSONOfCalls(t *testing.T) {
	service, err := candid.Parse(`service : { put : (text) -> (variant { Ok : nat8; Err : text }) }`)
	if err != nil {
		t.Fatal(err)
	}
	p := Printer{service: service}

	if got := p.ArgsJSON("put", []byte("DIDL\x00\x01\x71\x01a")); string(got) != `["a"]` {
		t.Errorf("arguments: got %s", got)
	}
	if got := p.ArgsJSON("other", []byte("DIDL\x00\x00")); got != nil {
		t.Errorf("an unknown method: got %s", got)
	}

	const variant = "DIDL\x01\x6b\x02\xbc\x8a\x01\x7b\xc5\xfe\xd2\x01\x71\x01\x00"
	if result, failure := p.ResultJSON("put", []byte(variant+"\x00\x07")); string(result) != "7" || failure != "" {
		t.Errorf("a result: got %s, %q", result, failure)
	}
	if result, failure := p.ResultJSON("put", []byte(variant+"\x01\x02no")); result != nil || failure != "no" {
		t.Errorf("an error: got %s, %q", result, failure)
	}
	for reply, want := range map[string]string{"\x00\x07": "7", "\x01\x017": "error: 7"} {
		if got := p.WholeReply("put", []byte(variant+reply)); got != want {
			t.Errorf("a whole reply: got %s, want %s", got, want)
		}
	}
}
