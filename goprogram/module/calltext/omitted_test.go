package calltext

import (
	"bytes"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

func TestEmptyFieldsAreOmittedAndRestored(t *testing.T) {
	d, err := candid.Parse(`type Node = record { tags : vec text; next : opt Node };
		service : {
			flat : (record { tags : vec text; data : blob; n : nat8 }, vec text) -> ();
			entries : (vec record { text; vec text }) -> ();
			chosen : (variant { a : nat8; b : record { tags : vec text } }) -> ();
			linked : (Node) -> () }`)
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct{ method, whole, want string }{
		{"flat", `(record { tags = vec {}; data = blob ""; n = 0 }, vec {})`, `(record { n = 0 : nat8 }, vec { })`},
		{"flat", `(record { tags = vec {}; data = blob "x"; n = 0 }, vec {})`,
			`(record { n = 0 : nat8; data = blob "x" }, vec { })`},
		{"flat", `(record { tags = vec { "" }; data = blob "x"; n = 0 }, vec {})`, ""},
		{"entries", `(vec { record { "a"; vec {} } })`, ""},
		{"chosen", `(variant { b = record { tags = vec {} } })`, `(variant { b = record { } })`},
		{"linked", `(record { tags = vec {}; next = opt record { tags = vec {}; next = null } })`,
			`(record { next = opt (record { next = null }) })`},
		{"linked", `(record { tags = vec {}; next = opt record { tags = vec { "a" }; next = null } })`, ""},
	} {
		types := d.Methods[c.method].Args
		whole, err := candid.Encode(c.whole, types)
		if err != nil {
			t.Fatal(err)
		}
		if RestoreOmitted(whole, types) != nil {
			t.Errorf("%s has something to restore", c.whole)
		}

		short, got := OmitEmpty(whole), ""
		if short != nil {
			got, err = candid.Decode(short, d.Names())
		}
		if err != nil || got != c.want {
			t.Errorf("%s became %s, %v; want %s", c.whole, got, err, c.want)
		}
		if restored := RestoreOmitted(short, types); short != nil && !bytes.Equal(restored, whole) {
			t.Errorf("%s was restored as %x, want %x", c.whole, restored, whole)
		}
	}
}

func TestRestoreRefusesOtherDifferences(t *testing.T) {
	d, err := candid.Parse(`service : { put : (record { tags : vec text; n : nat8 }) -> () }`)
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{`()`, `(record {})`, `(record { n = "a" })`, `(7)`} {
		message, err := candid.Encode(text, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := RestoreOmitted(message, d.Methods["put"].Args); got != nil {
			t.Errorf("%s became %x", text, got)
		}
	}
}
