package candidjson

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

func parseTypes(t testing.TB, list string) []*candid.Type {
	t.Helper()
	d, err := candid.Parse(`type Time = record { "time.sec" : int64; "time.nsec" : nat32 };
		type Duration = record { "time.Duration" : int64 };
		type Tree = record { data : vec int16; next : opt Tree };
		type List = record { user_id : nat8; next : opt List };
		type Any = record { "json.text" : Decimal };
` + "type Decimal = text; //lockstep:examples [\"1\"]" + `
		service : (` + list + `) -> {}`)
	if err != nil {
		t.Fatal(err)
	}
	return d.Init
}

func TestConversions(t *testing.T) {
	for _, c := range []struct{ types, in, want string }{
		{``, `[]`, `[]`},
		{`Any, Any, Any, Any`, `[{"b": [1e2], "A": {}}, "5", "", null]`, `[{"b":[1e2],"A":{}},"5","",null]`},
		{`vec record { a : Any; b : Any; c : vec Any }`, `[[{"b": null, "c": [1]}, null]]`, `[{"b":null,"c":[1]},{"c":[]}]`},
		{`vec record { Any; Any }`, `{"1": true, "": 2}`, `{"":2,"1":true}`},
		{`Any`, "\"\xff\"", "\"\uFFFD\""},
		{`text`, `"<é\n\""`, `"<é\n\""`},
		{`nat64, int, float32, bool`, `[18446744073709551615, -1, 1.5, true]`, `[18446744073709551615,-1,1.5,true]`},
		{`blob, vec int8`, `["AP8=", [1]]`, `["AP8=",[1]]`},
		{`List`, `{"UserID": 1, "next": {}}`, `{"next":{"next":null,"user_id":0},"user_id":1}`},
		{`vec record { text; nat8 }`, `{"b": 1, "a": 2}`, `{"a":2,"b":1}`},
		{`vec record { int8; record { text; bool } }`, `{"-1": ["x", true]}`, `{"-1":["x",true]}`},
		{`variant { Ok; Err : text }`, `{"Ok": null}`, `{"Ok":null}`},
		{`Time, Duration, Duration`, `["2030-01-31T13:00:00.5+01:00", "90s", 1000]`,
			`["2030-01-31T12:00:00.5Z","1m30s","1µs"]`},
		{`record { at : Time; data : blob }`, `null`, `{"at":"0001-01-01T00:00:00Z","data":""}`},
		{`vec record { seconds : int64; nanos : int32 }`, `[["1970-01-01T00:01:00.5Z", "-1.5s", {"seconds": 2}]]`,
			`[{"nanos":500000000,"seconds":60},{"nanos":-500000000,"seconds":-1},{"nanos":0,"seconds":2}]`},
		{`principal`, `"aaaaa-aa"`, `"aaaaa-aa"`},
		{`Decimal, opt Decimal`, `[10.50, 123456789012345678901]`, `["10.50","123456789012345678901"]`},

		{`text`, `10.5`, `write "10.5" in quotes`},
		{`text`, `alice`, `invalid JSON`},
		{`text, text`, `"a" "b"`, `more than one value`},
		{`text, text`, `["a"]`, `1 arguments, the method takes 2`},
		{`nat8`, `256`, `argument 1: 256 does not fit into uint8`},
		{`int64`, `-9223372036854775808`, `-9223372036854775808`},
		{`int64`, `9223372036854775808`, `does not fit into int64`},
		{`nat64`, `-1`, `-1 does not fit into uint64`},
		{`nat64`, `1.5`, `want an integer, got 1.5`},
		{`text`, `true`, `want a string, got true`},
		{`List`, `5`, `want an object, got a number`},
		{`List`, `[[1]]`, `want an object, got an array of length 1`},
		{`vec bool`, `{}`, `want an array, got an object`},
		{`nat8`, `"1"`, `argument 1: want an integer, got a string`},
		{`List`, `{"user": 1}`, `unknown field "user"`},
		{`List`, `{"user_id": 1, "UserID": 2}`, `given twice`},
		{`vec record { int8; bool }`, `{"1; true}; record {2": true}`, `is no number`},
		{`Duration`, `"soon"`, `is no duration`},
		{`blob`, `"!"`, `base64`},
	} {
		types := parseTypes(t, c.types)
		message, err := Encode(c.in, types)
		if err != nil {
			if !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s as %s: %v, want %s", c.in, c.types, err, c.want)
			}
		} else if got, err := Decode(message, types); got != c.want {
			t.Errorf("%s as %s: got %s (%v), want %s", c.in, c.types, got, err, c.want)
		}
	}
}

func TestGeneratedValuesSurvive(t *testing.T) {
	types := parseTypes(t, `List, vec opt text, blob, variant { a : Time; b : Duration; c }, record { int; float64 }`)
	for seed := range uint64(300) {
		want, err := candid.Encode(candid.Example(types, rand.New(rand.NewPCG(seed, 0))), types)
		if err != nil {
			t.Fatal(err)
		}
		text, err := Decode(want, types)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := Encode(text, types); !bytes.Equal(got, want) {
			t.Fatalf("seed %d: %s gives %x (%v), want %x", seed, text, got, err, want)
		}
	}
}

func TestEncodeWithin(t *testing.T) {
	types := parseTypes(t, `vec record { a : int64; b : int64; c : text }`)
	for _, text := range []string{`[[{}, {}]]`, `[[{"c": "` + strings.Repeat("x", 99) + `"}]]`} {
		message, _ := Encode(text, types)
		if _, err := EncodeWithin(text, types, len(message)); err != nil {
			t.Errorf("%s at its own size: %v", text, err)
		}
		if _, err := EncodeWithin(text, types, len(message)-1); !errors.Is(err, ErrTooLarge) {
			t.Errorf("%s in a byte less: got %v, want ErrTooLarge", text, err)
		}
	}

	// The conversion stops at the limit, so it never sees the invalid element.
	if _, err := EncodeWithin(`[[{}, {}, {}, "invalid"]]`, types, 40); !errors.Is(err, ErrTooLarge) {
		t.Errorf("got %v, want ErrTooLarge", err)
	}
}

func TestDecodeCoerces(t *testing.T) {
	for _, c := range []struct{ message, types, want string }{
		{`(record { a = 1 : nat; extra = vec { opt "x" }; z = vec { true } })`,
			`record { z : vec opt bool; a : int; missing : opt text }`, `{"a":1,"missing":null,"z":[true]}`},
		{`(vec { record { 1 : int8; "a" } }, "extra")`, `vec record { int8; reserved }`, `{"1":null}`},
		{`(record {})`, `record { a : text }`, ""},
		{`(vec { 1 : int8 })`, `blob`, ""},
		{`(variant { b })`, `variant { a }`, ""},
	} {
		message, err := candid.Encode(c.message, nil)
		if err != nil {
			t.Fatal(err)
		}
		got, err := Decode(message, parseTypes(t, c.types))
		if c.want != "" && got != c.want || (c.want == "") == (err == nil) {
			t.Errorf("%s as %s: got %s (%v), want %s", c.message, c.types, got, err, c.want)
		}
	}
}

// allocated returns the bytes that f allocates.
func allocated(f func()) int {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return int(after.TotalAlloc - before.TotalAlloc)
}

func TestMemoryIsLinear(t *testing.T) {
	const n, factor = 50_000, 16
	numbers := "[0" + strings.Repeat(",0", n) + "]"
	for name, c := range map[string]struct{ types, text string }{
		"bytes":   {`blob`, "[" + numbers + "]"},
		"lists":   {`vec vec bool`, "[[[]" + strings.Repeat(",[]", n) + "]]"},
		"records": {`vec List`, `[[{}` + strings.Repeat(`,{}`, n) + "]]"},
		"keys":    {`vec record { text; nat8 }`, `{"":0` + strings.Repeat(`,"":0`, n) + "}"},
		"nested":  {`Tree`, strings.Repeat(`{"next":`, 90) + `{"data":` + numbers + strings.Repeat("}", 91)},
		"invalid": {`Tree`, strings.Repeat(`{"next":`, 90) + `{"` + numbers + `":1` + strings.Repeat("}", 91)},
	} {
		types := parseTypes(t, c.types)
		var message []byte
		if size := allocated(func() { message, _ = Encode(c.text, types) }); size > factor*len(c.text) {
			t.Errorf("%s: encoding %d bytes allocates %d", name, len(c.text), size)
		}
		if values, err := read(message, types); err == nil && len(values[0].extents) > 512 {
			t.Errorf("%s: the index has %d entries", name, len(values[0].extents))
		} else if (err != nil) != (name == "invalid") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// The time for a reply must not depend on the depth at which its data lies.
func BenchmarkDecode(b *testing.B) {
	types := parseTypes(b, `Tree`)
	for _, depth := range []int{0, 90} {
		data := `{"data":[0` + strings.Repeat(",0", 500_000) + "]}"
		text := strings.Repeat(`{"next":`, depth) + data + strings.Repeat("}", depth)
		message, _ := Encode(text, types)
		b.Run(fmt.Sprint("depth", depth), func(b *testing.B) {
			for b.Loop() {
				if got, err := Decode(message, types); len(got) < len(text) {
					b.Fatal(err)
				}
			}
		})
	}
}
