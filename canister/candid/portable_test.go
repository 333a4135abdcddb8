package candid

import (
	"bytes"
	"encoding/json"
	"testing"
)

// TestDescriptionsGoToOtherProcesses: an interface encodes the same arguments after it is sent to another process.
func TestDescriptionsGoToOtherProcesses(t *testing.T) {
	d, err := Parse(`type L = opt record { head : nat; tail : L }; type F = func (L) -> (text) query;
		service : (name : text, L) -> { put : (L, F) -> (); get : F; none : () -> () }`)
	if err != nil {
		t.Fatal(err)
	}
	text, err := json.Marshal(d)
	if err != nil {
		t.Fatal(err)
	}
	var there Description
	if err := json.Unmarshal(text, &there); err != nil || len(there.Methods) != 3 || len(there.Methods["get"].Modes) != 1 {
		t.Fatalf("%+v, %v", there, err)
	}
	for arg, types := range map[string][2][]*Type{
		`(opt record { head = 1; tail = opt record { head = 2 } }, func "aaaaa-aa".get)`: {d.Methods["put"].Args, there.Methods["put"].Args},
		`("x", null)`: {d.Init, there.Init},
	} {
		want, err := Encode(arg, types[0])
		if err != nil {
			t.Fatal(err)
		}
		if got, err := Encode(arg, types[1]); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: %x, %v, want %x", arg, got, err, want)
		}
	}
	for _, bad := range []string{`5`, `"RElETA=="`, `"RElETAAA"`, `""`} {
		if err := json.Unmarshal([]byte(bad), &there); err == nil {
			t.Errorf("%s was taken for a description", bad)
		}
	}
}
