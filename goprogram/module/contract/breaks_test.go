package contract

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

// breaksBetween compares two interfaces with one method m, each given as its signature and then its definitions.
func breaksBetween(t *testing.T, old, next string, isApproximate bool) string {
	t.Helper()
	parse := func(text string) *Contract {
		signature, definitions, _ := strings.Cut(text, "\n")
		c := OfInterface(definitions + "\nservice : { m : " + signature + " }")
		if c == nil {
			t.Fatalf("invalid interface: %s", text)
		}
		return c
	}
	return strings.Join(texts(Change{Old: parse(old), Next: parse(next), IsApproximate: isApproximate}.Breaks("m")), "; ")
}

// texts marks each silent break with "!".
func texts(breaks []Break) (all []string) {
	for _, b := range breaks {
		if b.IsSilent {
			b.Text = "!" + b.Text
		}
		all = append(all, b.Text)
	}
	return all
}

func TestBreaks(t *testing.T) {
	const tree = "(T) -> (T)\ntype T = record { next : opt T; size : "
	for _, c := range []struct{ name, old, next, want string }{
		{name: "added fields", old: "(record { a : text }) -> (record { a : text })",
			next: "(record { a : text; b : bool }) -> (record { a : text; b : bool })"},
		{name: "a wider argument", old: "(nat8, int32) -> ()", next: "(int16, float64) -> ()"},
		{name: "a pointer", old: "(text) -> (text)", next: "(opt text) -> (opt text)"},
		{name: "an error is added", old: "() -> (text, bool)",
			next: "() -> (variant { Ok : record { text; bool }; Err : text })"},
		{name: "a first result", old: "() -> (variant { Ok; Err : text })", next: "() -> (text)"},
		{name: "the case of an argument's field", old: "(record { id : text }) -> ()",
			next: "(record { ID : text }) -> ()"},
		{name: "any key", old: "(vec record { int64; bool }) -> ()", next: "(vec record { text; bool }) -> ()"},
		{name: "a recursive type", old: tree + "int32 };", next: tree + "int64 };"},

		{name: "arguments", old: "(text) -> ()", next: "(text, bool) -> ()", want: "now takes 2 arguments, and not 1"},
		{name: "results", old: "() -> (text, bool)", next: "() -> (text)", want: "now returns 1 result, and not 2"},
		{name: "a narrower argument", old: "(bool, int64) -> ()", next: "(bool, nat64) -> ()",
			want: "narrows argument 2 from int64 to uint64"},
		{name: "an argument's field", old: "(vec record { a : text }) -> ()", next: "(vec record { b : text }) -> ()",
			want: "refuses [].a in its argument"},
		{name: "the case of a result's field", old: "() -> (record { id : text })",
			next: "() -> (record { ID : text })",
			want: "!no longer returns id in its result"},
		{name: "a fraction", old: "() -> (vec record { text; int64 })", next: "() -> (vec record { text; float64 })",
			want: "changes [] in its result from an integer to a number"},
		{name: "a key", old: "(vec record { text; bool }) -> ()", next: "(vec record { int64; bool }) -> ()",
			want: "changes [key] in its argument from a string to an integer"},
		{name: "bytes", old: "(text) -> ()", next: "(blob) -> ()",
			want: "!changes its argument from a string to a string in base64"},
		{name: "a map for a struct", old: "(record { a : bool }) -> (record { a : bool })",
			next: "(vec record { text; bool }) -> (vec record { text; bool })",
			want: "!changes its argument from an object to a map; !changes its result from an object to a map"},
		{name: "a struct for a map", old: "(vec record { text; bool }) -> ()", next: "(record { a : bool }) -> ()",
			want: "changes its argument from a map to an object"},
		{name: "within a recursive type", old: tree + "int64 };", next: tree + "text };",
			want: "changes size in its argument from an integer to a string; " +
				"changes size in its result from an integer to a string"},
	} {
		if got := breaksBetween(t, c.old, c.next, false); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", c.name, got, c.want)
		}
	}
}

func TestInterfaceShowsTags(t *testing.T) {
	tagged := func(field, tag string) string {
		return "() -> (T)\ntype T = record { " + field + ` : int64 }; //lockstep:tags {"` + tag + `":"` + field + `"}`
	}
	for _, c := range []struct{ old, next, want string }{
		{old: tagged("attempts", "n"), next: tagged("tries", "n")},
		{old: "() -> (record { max_tries : int64 })", next: tagged("limit", "maxTries")},
		{old: tagged("sum", "n"), next: tagged("sum", "grand"),
			want: "!no longer returns n in its result, which is now grand"},
		{old: `() -> (T)
type T = record { paid : int64; due : int64 }; //lockstep:tags {"a":"paid"}`, next: `() -> (T)
type T = record { paid : int64; due : int64 }; //lockstep:tags {"a":"due","b":"paid"}`,
			want: "!no longer returns due in its result, which is now a; " +
				"!gives another field the name of a in its result, which is now b"},
	} {
		if got := breaksBetween(t, c.old, c.next, true); got != c.want {
			t.Errorf("from %s to %s: got %q, want %q", c.old, c.next, got, c.want)
		}
	}
}

// storedContract is the section of a method Put(struct{ N int `json:"n,string"` }) string, as modules have it.
const storedContract = `{"sent":{"shapes":[{"kind":"struct","fields":[{"name":"n","path":[110],"shape":1,` +
	`"quoted":true}]},{"kind":"integer","range":-12}],"methods":{"put":{"params":[0]}}},` +
	`"received":{"shapes":[{"kind":"string"}],"methods":{"put":{"params":[0]}}}}`

func TestStoredContractParses(t *testing.T) {
	methods := map[string]*clientjson.Method{"put": {Params: []clientjson.Ref{0}}}
	sent := &clientjson.Table{Methods: methods, Shapes: []clientjson.Shape{
		{Kind: clientjson.Struct, Fields: []clientjson.Field{{Name: "n", Path: []uint32{110}, Shape: 1}}},
		{Kind: clientjson.Integer, Range: candid.Int64}}}
	received := &clientjson.Table{Methods: methods, Shapes: []clientjson.Shape{{Kind: clientjson.Custom}}}

	next := Parse([]byte(Tables{Sent: sent, Received: received}.Encode()))
	got := texts(Change{Old: Parse([]byte(storedContract)), Next: next}.Breaks("put"))
	want := []string{"changes n in its argument from an integer in a string to an integer",
		"now writes its result by a marshaler, which may change it from a string"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}

	for _, invalid := range []string{"", "{}", strings.Replace(storedContract, `"shape":1`, `"shape":2`, 1)} {
		if Parse([]byte(invalid)) != nil {
			t.Errorf("Parse accepts %s", invalid)
		}
	}
}

func TestShorterArray(t *testing.T) {
	echoing := func(list clientjson.Shape) *Contract {
		list.Elem = 1
		table := &clientjson.Table{Shapes: []clientjson.Shape{list, {Kind: clientjson.Bool}},
			Methods: map[string]*clientjson.Method{"m": {Params: []clientjson.Ref{0}}}}
		return Parse([]byte(Tables{Sent: table, Received: table}.Encode()))
	}
	slice := echoing(clientjson.Shape{Kind: clientjson.Slice})
	pair := echoing(clientjson.Shape{Kind: clientjson.Array, Len: 2})

	want := []string{"!keeps only 2 elements of its argument"}
	if got := texts(Change{Old: slice, Next: pair}.Breaks("m")); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	want = []string{"!may return more elements of its result than the 2 that a client keeps"}
	if got := texts(Change{Old: pair, Next: slice}.Breaks("m")); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestMovedParameter(t *testing.T) {
	for _, tc := range []struct {
		signature, names string
		want             []Break
	}{
		{"(text, text, int64)", "from to n", nil},
		{"(text, text, int64)", "source target _", nil},
		{"(text, text, int64)", "", nil},
		{"(text, text, int64)", "to field n", []Break{{Text: "now takes to as argument 1, and not 2"}}},
		{"(text, text, int64)", "to from n",
			[]Break{{Text: "now takes from as argument 2, and not 1", IsSilent: true}}},
		{"(text, text, int32)", "to from n", []Break{{Text: "narrows argument 3 from int64 to int32"},
			{Text: "now takes from as argument 2, and not 1", IsSilent: true}}},
		{"(text, bool, int64)", "to from n", []Break{{Text: "changes argument 2 from a string to a Boolean"}}},
		{"(text, text)", "to from", []Break{{Text: "now takes 2 arguments, and not 3"}}},
	} {
		change := Change{Old: OfInterface("service : { m : (text, text, int64) -> () }"),
			Next:       OfInterface("service : { m : " + tc.signature + " -> () }"),
			OldParams:  map[string][]string{"m": {"from", "to", "n"}},
			NextParams: map[string][]string{"m": strings.Fields(tc.names)}}
		if got := change.Breaks("m"); !slices.Equal(got, tc.want) {
			t.Errorf("%s %s: got %v, want %v", tc.signature, tc.names, got, tc.want)
		}
	}
}
