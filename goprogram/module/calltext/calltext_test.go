package calltext

import (
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

var neutral Style

const did = `
type Lease = record { owner : text; token : nat64; ttl : record { "time.Duration" : int64 } };
service : {
  acquire : (text, text) -> (variant { Ok : Lease; Err : text });
  release : () -> (variant { ok; err : nat8 });
  send : (principal, opt int32, blob) -> (variant { Ok : text; Err : variant { Frozen; Low : nat } });
  list : (vec record { text; bool }) -> (vec nat32, float64);
  clear : () -> ();
}`

func parse(t testing.TB) *candid.Description {
	d, err := candid.Parse(did)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// encode returns text as Candid of the given types if it is in parentheses, and otherwise unchanged.
func encode(t *testing.T, text string, types []*candid.Type) []byte {
	if !candid.IsText(text) {
		return []byte(text)
	}
	data, err := candid.Encode(text, types)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestCall(t *testing.T) {
	d := parse(t)
	for _, c := range []struct{ method, arg, want string }{
		{"acquire", `("L", "älice\n")`, `acquire("L", "älice\n")`},
		{"acquire", `("` + strings.Repeat("é", 99) + `", "")`, `acquire("` + strings.Repeat("é", 40) + `…", "")`},
		{"send", `(principal "aaaaa-aa", opt -5, blob "hi")`, `send(aaaaa-aa, -5, "hi")`},
		{"send", `(principal "aaaaa-aa", null, blob "\00\ff")`, `send(aaaaa-aa, null, 0x00ff)`},
		{"list", `(vec { record { "a"; true } })`, `list([("a", true)])`},
		{"clear", `()`, `clear()`},
		{"undeclared", `(5 : nat8, record { a = "x" })`, `undeclared(5, {97: "x"})`},
		{"raw", ``, `raw()`},
		{"raw", `L alice`, `raw("L alice")`},
		{"raw", strings.Repeat("\x01", 25), `raw(0x` + strings.Repeat("01", 24) + `…)`},
	} {
		if got := neutral.Call(c.method, encode(t, c.arg, signature(c.method, d).Args), d); got != c.want {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
	if got := neutral.Call("acquire", encode(t, `(1, true)`, nil), d); got != "acquire(1, true)" {
		t.Errorf("arguments of other types than the declared ones: got %s", got)
	}
}

func TestReply(t *testing.T) {
	d := parse(t)
	for _, c := range []struct{ method, reply, want string }{
		{"acquire", `(variant { Err = "busy" })`, `busy`},
		{"acquire", `(variant { Ok = record { owner = "a"; token = 3; ttl = "1s" } })`, `{owner: "a", token: 3, ttl: 1s}`},
		{"release", `(variant { ok })`, `ok`},
		{"release", `(variant { err = 3 })`, `error 3`},
		{"send", `(variant { Ok = "busy" })`, `"busy"`},
		{"send", `(variant { Err = variant { Frozen } })`, `Frozen`},
		{"send", `(variant { Err = variant { Low = 7 } })`, `Low(7)`},
		{"list", `(vec { 1; 2 }, 0.5)`, `([1, 2], 0.5)`},
		{"list", `(vec {` + strings.Repeat("7;", 500) + `}, 0.5)`, `([` + strings.Repeat("7, ", 66) + `…], …)`},
		{"clear", `()`, `ok`},
		{"undeclared", `(variant { Err = "busy" })`, `busy`},
		{"raw", `granted to "you"`, `granted to "you"`},
		{"raw", "two\nlines", `"two\nlines"`},
		{"raw", ``, `""`},
		{"raw", "\x1b[2J", `0x1b5b324a`},
	} {
		if got := neutral.Reply(c.method, encode(t, c.reply, signature(c.method, d).Results), d); got != c.want {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

func TestGoMaps(t *testing.T) {
	for _, c := range []struct{ typ, value, want string }{
		{`record { text; opt int64 }`, `record { "a"; null }; record { "b"; opt 1 }`, `map["a": null, "b": 1]`},
		{`record { text; bool }`, ``, `map[]`},
		{`record { bool; vec record { int8; record {} } }`, `record { true; vec { record { 1; record {} } } }`,
			`map[true: map[1: {}]]`},
		{`record { k : text; v : bool }`, `record { k = "a"; v = true }`, `[{k: "a", v: true}]`},
		{`vec text`, `vec { "a"; "b" }`, `[["a", "b"]]`},
	} {
		d, err := candid.Parse("type E = " + c.typ + "; service : { f : (vec E) -> (vec E) }")
		if err != nil {
			t.Fatal(err)
		}
		types := d.Methods["f"].Args
		message := encode(t, "(vec {"+c.value+"})", types)

		style := Style{Go: true}
		call, reply, value := style.Call("f", message, d), style.Reply("f", message, d), Value(message, types[0])
		if call != "f("+c.want+")" || reply != c.want || value != c.want {
			t.Errorf("got %s, %s and %s, want %s", call, reply, value, c.want)
		}
	}
}

func FuzzOutputIsOneShortLine(f *testing.F) {
	d := parse(f)
	f.Add("acquire", []byte("DIDL\x00\x02\x71\x71\x01\x1b\x00"))
	f.Add("list", []byte("DIDL\x01\x6d\x7f\x01\x00\xff\xff\x03"))
	f.Add("\xff\n", []byte("DIDL\x01\x6e\x00\x01\x00\x01\x01\x00"))
	f.Fuzz(func(t *testing.T, method string, data []byte) {
		inGo := Style{Go: true}.Call(method, data, d)
		for _, got := range []string{neutral.Call(method, data, d), neutral.Reply(method, data, d), inGo} {
			if !utf8.ValidString(got) || strings.ContainsFunc(got, unicode.IsControl) || len(got) > 10*maxLine {
				t.Errorf("got %q", got)
			}
		}
	})
}
