package calltext

import (
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

func TestJSONValuesAreShownAsJSON(t *testing.T) {
	d, err := candid.Parse(`type J = record { "json.text" : text };
		service : { m : (record { a : J; b : J }, J, J) -> () }`)
	if err != nil {
		t.Fatal(err)
	}

	arg := append(candid.Header(d.Methods["m"].Args), "\x00"+"\x06[1, 2]"+"\x00"+"\x04word"...)
	if got, want := neutral.Call("m", arg, d), `m({b: [1,2]}, null, "word")`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
