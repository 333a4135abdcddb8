package calltext

import (
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

func TestFieldsInTheOrderOfTheSource(t *testing.T) {
	const did = `// A comment with { and "quotes".
		type Job = record { "title" : text; "at" : record { "y" : bool; "x" : bool }; "id" : nat8 };
		service : { "put" : ("job" : Job) -> () }`
	d, err := candid.Parse(did)
	if err != nil {
		t.Fatal(err)
	}
	arg := encode(t, `(record { id = 1; title = "a"; at = record { x = true; y = false } })`, d.Methods["put"].Args)

	const want = `put({title: "a", at: {y: false, x: true}, id: 1})`
	if got := (Style{Order: FieldOrderOf(did)}).Call("put", arg, d); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
