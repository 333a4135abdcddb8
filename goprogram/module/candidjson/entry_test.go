package candidjson

import (
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

func TestQuoteEntry(t *testing.T) {
	const ordinary, machine = "apply : (blob) -> ()", "apply : (blob) -> (); skip_to_index : (nat64) -> ()"
	for _, c := range []struct {
		methods, text, want string
		isMalformed         bool
	}{
		{machine, `{}`, `["e30="]`, false},
		{machine, ` [ {} ] `, `["e30="]`, false},
		{machine, `["e30="]`, `["e30="]`, false},
		{machine, `[{}, {}]`, `[{}, {}]`, true},
		{machine, `[`, `[`, false},
		{machine, `{"a":1,}`, `{"a":1,}`, true},
		{ordinary, `{"a":1,}`, `{"a":1,}`, false},
		{ordinary, `{}`, `{}`, false},
	} {
		d, err := candid.Parse("service : {" + c.methods + "}")
		if err != nil {
			t.Fatal(err)
		}
		if got := QuoteEntry(d, "apply", c.text); got != c.want {
			t.Errorf("%s for %s is %s, want %s", c.text, c.methods, got, c.want)
		}
		if err := CheckEntry(d, "apply", c.text); (err != nil) != c.isMalformed {
			t.Errorf("%s for %s: got %v", c.text, c.methods, err)
		}
	}
}
