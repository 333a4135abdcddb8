package playback

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
)

func TestNoAdaptedValueBypassesAnUnmarshaler(t *testing.T) {
	methods := clientjson.Load([]byte(`{"shapes":[{"kind":"string"},{"kind":"text","underlying":0},{"kind":"text"},
		{"kind":"float"},{"kind":"custom","inputs":[3]},{"kind":"slice","elem":2},{"kind":"text","underlying":5}],
		"methods":{"currency":{"params":[0,1]},"level":{"params":[0,2]},"price":{"params":[4]},
		"levels":{"params":[6,0]}}}`))

	for _, c := range []struct{ name, method, rehearsed, adapted, want string }{
		{"a plain value", "currency", `("a", "EUR")`, `("a7", "EUR")`, `("a7", "EUR")`},
		{"a text", "currency", `("a", "EUR")`, `("a", "EUR4711")`, `["a","EUR4711"]`},
		{"a number", "price", `(0.5)`, `(1.5)`, `[1.5]`},
		{"a number whose JSON is unknown", "level", `("a", 5)`, `("a7", 3017)`, `("a7", 5)`},
		{"nested unmarshalers", "levels", `(vec {5}, "a")`, `(vec {3017}, "a7")`, `(vec {5}, "a7")`},
	} {
		step := Step{Arg: encodeMessage(t, c.rehearsed), inJSON: methods[c.method]}
		got := step.message(encodeMessage(t, c.adapted), nil)
		if string(got) != string(encodeMessage(t, c.want)) {
			t.Errorf("%s: got %q, want %s", c.name, got, c.want)
		}
	}
}

// encodeMessage encodes JSON or Candid text.
func encodeMessage(t *testing.T, text string) []byte {
	if strings.HasPrefix(text, "[") {
		return []byte(text + codec.TypedReplySuffix)
	}
	arg, err := candid.Encode(text, nil)
	if err != nil {
		t.Fatal(err)
	}
	return arg
}

func TestIssuedIDsAreFollowed(t *testing.T) {
	methods := clientjson.Load(fmt.Appendf(nil, `{"shapes":[{"kind":"string"},{"kind":"text","underlying":0},
		{"kind":"custom","constants":["open"]},{"kind":"integer","range":%d},{"kind":"custom","inputs":[3]}],
		"methods":{"move":{"params":[1,2]},"get":{"params":[2]},"pay":{"params":[4]}}}`, candid.Int64))
	d, err := candid.Parse(`service : { move : (text, int) -> (variant { Ok : record { id : text }; Err : text });
		get : (int) -> (int, int); pay : (int) -> (int) }`)
	if err != nil {
		t.Fatal(err)
	}
	goTypes := hints.Load(func(string) []byte {
		return []byte(`{"places":[{"method":"move","path":["0"],"type":"Order"},
			{"method":"move","result":true,"path":["0","Ok","id"],"type":"Order"},
			{"method":"get","path":["0"],"type":"ID"},{"method":"get","result":true,"path":["1"],"type":"Count"},
			{"method":"get","result":true,"path":["0"],"type":"ID","declared":{"integers":[99]}},
			{"method":"pay","path":["0"],"type":"Sum"},{"method":"pay","result":true,"path":["0"],"type":"Sum"}]}`)
	}, d)

	const order = `(variant { Ok = record { id = "b" } })`
	for _, c := range []struct{ name, method, reply, rehearsed, adapted, want string }{
		{"beside a name", "move", order, `("a", 1)`, `("b", 1)`, `("b", 1)`},
		{"beside an adapted name", "move", order, `("a", 1)`, `("b", 7)`, `("b", 1)`},
		{"an integer", "get", `(5, 6)`, `(1)`, `(5)`, `(5)`},
		{"another type", "get", `(5, 6)`, `(1)`, `(6)`, `(1)`},
		{"zero", "get", `(0, 6)`, `(1)`, `(0)`, `(1)`},
		{"a constant", "get", `(99, 6)`, `(1)`, `(99)`, `(1)`},
		{"a sum", "pay", `(5000)`, `(1)`, `(5000)`, `[5000]`},
	} {
		step := Step{Arg: encodeMessage(t, c.rehearsed), Reply: encodeMessage(t, c.reply), inJSON: methods[c.method],
			signature: *d.Methods[c.method], hints: &goTypes}
		track := newTrack(Sequence{step}, rehearsed)
		track.learn(step.Reply)

		got := step.message(encodeMessage(t, c.adapted), track.issued)
		if string(got) != string(encodeMessage(t, c.want)) {
			t.Errorf("%s: got %q, want %s", c.name, got, c.want)
		}
	}
}
