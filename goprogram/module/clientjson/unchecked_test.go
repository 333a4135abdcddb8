package clientjson

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

func TestUnchecked(t *testing.T) {
	methods := Load([]byte(`{"shapes":[{"kind":"string"},{"kind":"text","underlying":0},{"kind":"text"},
		{"kind":"custom"},{"kind":"slice","elem":3}],
		"methods":{"name":{"params":[0,1]},"address":{"params":[2]},"level":{"params":[3]},"levels":{"params":[4]}}}`))
	for _, c := range []struct{ name, method, arg, want string }{
		{name: "a string type", method: "name", arg: `"a", "b"`, want: "\x01b"},
		{name: "a number", method: "level", arg: `7 : nat8`, want: "\x07"},
		{name: "elements", method: "levels", arg: `vec {7 : int8; 8 : int8}`, want: "\x07\x08"},
		{name: "a struct that is sent as text", method: "address", arg: `"::1"`},
		{name: "a JSON value", method: "level", arg: `record {"json.text" = "7"}`},
		{name: "a plain method", method: "other", arg: `7 : nat8`},
	} {
		if got := methods[c.method].Unchecked(encoded(t, c.arg)); string(got) != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestTranslateIDs(t *testing.T) {
	const text, number Ref = 0, 1
	for _, c := range []struct {
		name  string
		shape Shape
		want  string
	}{
		{name: "it may read a number", shape: Shape{Kind: Custom, Inputs: []Ref{text, number}}, want: `[140]`},
		{name: "it reads a text", shape: Shape{Kind: Text, Constants: []string{"1"}}, want: `["140"]`},
		{name: "it knows names", shape: Shape{Kind: Text, Constants: []string{"low"}}},
	} {
		c.shape.Underlying = new(number)
		table := Table{Shapes: []Shape{{Kind: String}, {Kind: Integer, Range: candid.Int64}, c.shape},
			Methods: map[string]*Method{"get": {Params: []Ref{2}}}}
		got := NewSmallWriter(0).TranslateIDs(Load([]byte(table.Encode()))["get"], encoded(t, "140 : int64"))
		if got.Altered != (c.want == "") || !strings.HasPrefix(string(got.JSON), c.want) {
			t.Errorf("%s: got %s, altered %t, want %s", c.name, got.JSON, got.Altered, c.want)
		}
	}
}
