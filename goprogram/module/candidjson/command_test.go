package candidjson

import (
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

func TestForCommand(t *testing.T) {
	d, err := candid.Parse(`type D = record { "time.Duration" : int64 };
type Own = record { "wait" : D };
type Job = record { "name" : text; "max_wait" : opt D; "base" : record { "ttl" : D }; "own" : Own }; //lockstep:tags {"w":"max_wait"}
//lockstep:unmarshalers Own
service : { one : (Job) -> (); two : (vec D, vec record { text; D }) -> () }`)
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct{ method, text, want string }{
		{"one", ` {"w": "1s", "Name": "1s", "TTL":"2ns"} `, `[{"w": 1000000000, "Name": "1s", "TTL":2}]`},
		{"one", `[{"Own": {"Wait": "1s"}, "Other": "1s"}]`, `[{"Own": {"Wait": "1s"}, "Other": "1s"}]`},
		{"two", `[["1ns", 5, "0", "soon"], {"b": "-2ns", "a": "3ns"}]`, `[[1, 5, "0", "soon"], {"b": -2, "a": 3}]`},
		{"two", `[[]]`, "1 arguments, the method takes 2: want a JSON array of them"},
	} {
		got, err := ForCommand(c.text, d.Methods[c.method].Args)
		if err != nil {
			got = []byte(err.Error())
		}
		if string(got) != c.want {
			t.Errorf("%s gives %s, want %s", c.text, got, c.want)
		}
	}
}

func TestHasOnlyScalars(t *testing.T) {
	for text, want := range map[string]bool{`["[{", 5, null]`: true, `5`: true, `[[5]]`: false, `{}`: false,
		`["\udcff"]`: false, `[`: false} {
		if got := HasOnlyScalars(text); got != want {
			t.Errorf("%s: got %t", text, got)
		}
	}
}
