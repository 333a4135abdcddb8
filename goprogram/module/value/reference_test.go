package value

import (
	"bytes"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

func message(t *testing.T, text string) []byte {
	t.Helper()
	encoded, err := candid.Encode(text, nil)
	if err != nil {
		t.Fatal(err)
	}
	return encoded
}

// callsOf returns calls with the labels 1, 2 and so on. texts has the argument and the reply of each.
func callsOf(t *testing.T, texts []string) (calls *Call) {
	for i := 0; i < len(texts); i += 2 {
		reply := message(t, texts[i+1])
		calls = calls.Then(Call{Label: i/2 + 1, Arg: message(t, texts[i]), Reply: reply, Decoded: Cache{}.InJSON(reply)})
	}
	return calls
}

func TestReferencesFollowTheReply(t *testing.T) {
	for name, c := range map[string]struct {
		// before are the calls after which arg was generated, and after those of another run.
		before, after []string
		arg, want     string
	}{
		"a field, although another has come": {
			before: []string{`()`, `(variant { Ok = record { id = "first-id" } })`},
			after:  []string{`()`, `(variant { Ok = record { a = opt "other-id"; id = "later-id" } })`},
			arg:    `("first-id", vec { "first-id"; "a" })`, want: `("later-id", vec { "later-id"; "a" })`},
		"an element of a list": {
			before: []string{`()`, `(vec { "id1"; "id2" })`}, after: []string{`()`, `(vec { "id3"; "id4" })`},
			arg: `(opt "id2")`, want: `(opt "id4")`},
		"the first reply, not an echo": {
			before: []string{`()`, `("first-id")`, `("first-id")`, `("first-id")`},
			after:  []string{`()`, `("later-id")`, `("unknown")`, `("unknown")`},
			arg:    `("first-id")`, want: `("later-id")`},
		"a text as a blob": {
			before: []string{`()`, `("first-id")`}, after: []string{`()`, `("later-id")`},
			arg: `(blob "first-id")`, want: `(blob "later-id")`},
		"a large integer of another type": {
			before: []string{`()`, `(912345678 : nat64)`}, after: []string{`()`, `(876543219 : nat64)`},
			arg: `(912345678 : int32)`, want: `(876543219 : int32)`},
		"JSON": {
			before: []string{`()`, `("{\"ID\":\"first-id\"}")`}, after: []string{`()`, `("{\"ID\":\"later-id\"}")`},
			arg: `("first-id")`, want: `("later-id")`},

		"not what the client chose": {
			before: []string{`("first-id")`, `("first-id")`}, after: []string{`("first-id")`, `("later-id")`},
			arg: `("first-id")`},
		"not a constant, a letter or a round number": {
			before: []string{`()`, `("completed", "a", 3 : nat64, 5000000000 : nat64)`},
			after:  []string{`()`, `("cancelled", "b", 4 : nat64, 6000000000 : nat64)`},
			arg:    `("completed", "a", 3 : nat64, 5000000000 : nat64)`},
		"not from another case": {
			before: []string{`()`, `(variant { Ok = "first-id" })`}, after: []string{`()`, `(variant { Err = "refused" })`},
			arg: `("first-id")`},
		"not from a step that is gone": {before: []string{`()`, `("first-id")`}, arg: `("first-id")`},
		"not an integer that does not fit": {
			before: []string{`()`, `(912345678 : nat64)`}, after: []string{`()`, `(87654321987 : nat64)`},
			arg: `(912345678 : int32)`},
	} {
		cache, arg := Cache{}, message(t, c.arg)
		references := cache.Bind(callsOf(t, c.before), arg, []string{"completed"})
		if got := cache.Resolve(callsOf(t, c.before), arg, references); !bytes.Equal(got, arg) {
			t.Errorf("%s: the same calls change the argument to %q", name, got)
		}

		want := arg
		if c.want != "" {
			want = message(t, c.want)
		}
		if got := cache.Resolve(callsOf(t, c.after), arg, references); !bytes.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
		resolves := c.want != "" || len(references) == 0
		if got := cache.Resolves(callsOf(t, c.after), arg, references); got != resolves {
			t.Errorf("%s: Resolves returns %t", name, got)
		}
	}
}

func TestReferencesInJSONCalls(t *testing.T) {
	issue := func(arg, result string) *Call {
		reply := codec.JSONReply{Text: []byte(result)}.Append(nil)
		return (*Call)(nil).Then(Call{Label: 1, Arg: []byte(arg), Reply: reply})
	}
	cache, arg := Cache{}, []byte(`[{"order": "first\u002did", "n": 18446744070000012345}, "my-name", 1.5]`)

	before := issue(`["my-name"]`, `{"id": "first-id", "key": 18446744070000012345, "owner": "my-name"}`)
	after := issue(`["my-name"]`, `{"id": "later\"id", "key": 7, "owner": "another"}`)
	const want = `[{"order": "later\"id", "n": 7}, "my-name", 1.5]`
	if got := cache.Resolve(after, arg, cache.Bind(before, arg, nil)); string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// A label names the last reply of a repeated call, so a reference to an earlier one would change the argument.
func TestOnlyTheLastRepetitionIsReferredTo(t *testing.T) {
	var calls *Call
	for _, reply := range []string{`("first-id")`, `("later-id")`} {
		calls = calls.Then(Call{Label: 1, Reply: message(t, reply)})
	}

	got := Cache{}.Bind(calls, message(t, `("first-id", "later-id")`), nil)
	want := []Reference{{Value: Scalar{Text: "later-id"}, Of: 1, Path: Path{0}}}
	if !slices.EqualFunc(got, want, Reference.Equal) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAdoptedCallsFollowTheModulesReplies(t *testing.T) {
	for name, c := range map[string]struct{ first, native, module, arg, want string }{
		"a long ID in a list": {first: `()`, native: `(vec { "native-id" })`, module: `(vec { "module-id" })`,
			arg: `("native-id")`, want: `("module-id")`},
		"a global counter": {first: `()`, native: `(501)`, module: `(1)`, arg: `(501, 2)`, want: `(1, 2)`},
		"a list in another order": {first: `()`, native: `(vec { 1; 2 })`, module: `(vec { 2; 1 })`,
			arg: `(1)`, want: `(1)`},
		"the caller's own value": {first: `(7)`, native: `(7)`, module: `(8)`, arg: `(7)`, want: `(7)`},
	} {
		cache, issued, arg := Cache{}, Issued{}, message(t, c.arg)
		cache.Adopt(issued, Call{Label: 1, Arg: message(t, c.first), Reply: message(t, c.native)})
		references := cache.Adopt(issued, Call{Label: 2, Arg: arg})

		got := cache.Resolve(callsOf(t, []string{c.first, c.module}), arg, references)
		if !bytes.Equal(got, message(t, c.want)) {
			t.Errorf("%s: the references %v give %q, want %s", name, references, got, c.want)
		}
	}
}
