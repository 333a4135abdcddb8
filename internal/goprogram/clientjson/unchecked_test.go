package clientjson

import "testing"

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
