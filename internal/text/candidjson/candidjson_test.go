package candidjson

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

func parseTypes(t *testing.T, list string) []*candid.Type {
	t.Helper()
	d, err := candid.Parse(`type Time = record { "time.sec" : int64; "time.nsec" : nat32 };
		type Duration = record { "time.Duration" : int64 };
		type List = record { user_id : nat8; next : opt List };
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
		{`nat8`, `256`, `argument 1: 256 does not fit`},
		{`nat8`, `"1"`, `argument 1: a text is no nat8`},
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
