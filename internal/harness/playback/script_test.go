package playback

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/internal/goprogram/clientjson"
	"github.com/lockstep-raft/lockstep/internal/guest/codec"
)

func TestNoAdaptedValueBypassesAnUnmarshaler(t *testing.T) {
	methods := clientjson.Load([]byte(`{"shapes":[{"kind":"string"},{"kind":"text","underlying":0},{"kind":"text"},
		{"kind":"float"},{"kind":"custom","inputs":[3]},{"kind":"slice","elem":2},{"kind":"text","underlying":5}],
		"methods":{"currency":{"params":[0,1]},"level":{"params":[0,2]},"price":{"params":[4]},
		"levels":{"params":[6,0]}}}`))
	encode := func(text string) []byte {
		if strings.HasPrefix(text, "[") {
			return []byte(text + codec.TypedReplySuffix)
		}
		arg, err := candid.Encode(text, nil)
		if err != nil {
			t.Fatal(err)
		}
		return arg
	}

	for _, c := range []struct{ name, method, rehearsed, adapted, want string }{
		{"a plain value", "currency", `("a", "EUR")`, `("a7", "EUR")`, `("a7", "EUR")`},
		{"a text", "currency", `("a", "EUR")`, `("a", "EUR4711")`, `["a","EUR4711"]`},
		{"a number", "price", `(0.5)`, `(1.5)`, `[1.5]`},
		{"a number whose JSON is unknown", "level", `("a", 5)`, `("a7", 3017)`, `("a7", 5)`},
		{"nested unmarshalers", "levels", `(vec {5}, "a")`, `(vec {3017}, "a7")`, `(vec {5}, "a7")`},
	} {
		step := Step{Arg: encode(c.rehearsed), inJSON: methods[c.method]}
		if got := step.message(encode(c.adapted)); string(got) != string(encode(c.want)) {
			t.Errorf("%s: got %q, want %s", c.name, got, c.want)
		}
	}
}
