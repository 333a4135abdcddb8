package runner

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

func TestArgumentFromAnUpdate(t *testing.T) {
	_, m := targetWith(t, `(text, text, text, nat8, nat, blob, vec text, record { principal; opt blob }) -> ()`)
	update, err := candid.Encode(`(7 : nat, "a", record { blob "c"; "b" })`, nil)
	if err != nil {
		t.Fatal(err)
	}
	arg, ok := argumentFrom(&sequence.Step{Caller: []byte{4}, Arg: update}, m)
	const want = `("a", "b", "", 0 : nat8, 7 : nat, blob "c", vec { }, record { principal "2vxsx-fae"; null })`
	if got, err := candid.Decode(arg, nil); !ok || got != want {
		t.Errorf("got %s, %v, %v", got, ok, err)
	}
}

func TestSameAnswer(t *testing.T) {
	reply := func(text string) *fsm.Result {
		data, err := candid.Encode(text, nil)
		if err != nil {
			t.Fatal(err)
		}
		return &fsm.Result{Status: fsm.StatusReplied, Reply: data}
	}
	ended := func(s fsm.Status, text string) *fsm.Result { return &fsm.Result{Status: s, Text: text} }
	for i, tc := range []struct {
		a, b *fsm.Result
		same bool
	}{
		{reply(`(vec { vec { "b"; "aa" }; vec { "c" } }, 1)`),
			reply(`(vec { vec { "c" }; vec { "aa"; "b" } }, 1)`), true},
		{reply(`(vec { record { 1; 2 }; record { 3; 4 } })`),
			reply(`(vec { record { 1; 4 }; record { 3; 2 } })`), false},
		{reply(`(1, 2)`), reply(`(2, 1)`), false},
		{reply(`(blob "ab")`), reply(`(blob "ba")`), false},
		{ended(fsm.StatusTrapped, "at 0x10"), ended(fsm.StatusTrapped, "at 0x20"), true},
		{ended(fsm.StatusRejected, "locked"), ended(fsm.StatusRejected, "unknown"), false},
		{ended(fsm.StatusReplied, ""), ended(fsm.StatusTrapped, ""), false},
	} {
		if got := sameAnswer(tc.a, tc.b); got != tc.same {
			t.Errorf("case %d: same is %v", i, got)
		}
	}
}

func TestDifferenceOfLongAnswers(t *testing.T) {
	same := strings.Repeat("é", 200)
	a, b := differingExcerpts(same+"x1"+same, same+"x2"+same)
	want := func(digit string) string { return "…" + same[:20] + "x" + digit + same[:34] + "…" }
	if got := []string{a, b}; !slices.Equal(got, []string{want("1"), want("2")}) {
		t.Errorf("got %q", got)
	}
}
