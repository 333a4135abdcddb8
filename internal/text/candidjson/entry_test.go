package candidjson

import (
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

func TestQuoteEntry(t *testing.T) {
	const ordinary, machine = "apply : (blob) -> ()", "apply : (blob) -> (); skip_to_index : (nat64) -> ()"
	for _, c := range []struct{ methods, text, want string }{
		{machine, `{}`, `["e30="]`},
		{machine, ` [ {} ] `, `["e30="]`},
		{machine, `["e30="]`, `["e30="]`},
		{machine, `[{}, {}]`, `[{}, {}]`},
		{machine, `[`, `[`},
		{ordinary, `{}`, `{}`},
	} {
		d, err := candid.Parse("service : {" + c.methods + "}")
		if err != nil {
			t.Fatal(err)
		}
		if got := QuoteEntry(d, "apply", c.text); got != c.want {
			t.Errorf("%s for %s is %s, want %s", c.text, c.methods, got, c.want)
		}
	}
}
