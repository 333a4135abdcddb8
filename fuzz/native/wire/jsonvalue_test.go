package wire

import (
	"reflect"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// slug has no marshaler.
type slug struct{ text string }

func (s *slug) UnmarshalJSON(text []byte) error {
	s.text = string(text)
	return nil
}

func TestJSONValues(t *testing.T) {
	d, err := candid.Parse(`service : (vec record { "json.text" : text }) -> {}`)
	if err != nil {
		t.Fatal(err)
	}
	header := string(candid.Header(d.Init))
	JSONHeaders["m"] = Headers{Args: header, Results: header}
	LinkJSONValues()

	for _, c := range []struct {
		value      any
		arg, reply string
	}{
		{value: []any{1, "id", "2"}, arg: "\x03\x011\x02id\x03\"2\"", reply: "\x03\x011\x02id\x03\"2\""},
		{value: []slug{{}}, arg: "\x01\x00", reply: "\x01\x02{}"},
		{value: []slug{{"lost"}}, reply: "\x01\x02{}"},
		{value: []any{func() {}}, reply: "\x01\x00"},
	} {
		values := []reflect.Value{reflect.ValueOf(c.value)}
		arg, fits := Arguments("m", values)
		reply, _ := Reply("m", values)
		if string(arg) != c.arg || fits != (c.arg != "") || string(reply) != c.reply {
			t.Errorf("%v: got the argument %q and the reply %q, want %q and %q", c.value, arg, reply, c.arg, c.reply)
		}
	}
}
