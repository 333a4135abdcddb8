package generate

import (
	"bytes"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// countArguments returns how many of 200 arguments for a Go package contain wanted. earlier is the only call so far.
func countArguments(t *testing.T, params, earlier, wanted string) (n int) {
	t.Helper()
	d, err := candid.Parse("service : (" + params + ") -> {}")
	if err != nil {
		t.Fatal(err)
	}
	message, err := candid.Encode(earlier, d.Init)
	if err != nil {
		t.Fatal(err)
	}

	v := newTestGenerator(message)
	v.weights = [valueSources]int{fromSmall: 60, fromEarlier: 40}
	v.SetConstants("", Constants{Hints: new(hints.Hints)})
	for range 200 {
		arg := v.Argument(&value.Signature{Described: true, Types: d.Init, Header: candid.Header(d.Init)})
		if !value.Decodes(arg) {
			t.Fatalf("invalid argument %x", arg)
		}
		if bytes.Contains(arg, []byte(wanted)) {
			n++
		}
	}
	return n
}

func TestAKeyOfSeveralTextsRepeats(t *testing.T) {
	n := countArguments(t, "nat64, record { a : text; b : text; c : text; d : text }",
		`(1, record { a = "w"; b = "x"; c = "y"; d = "z" })`, "\x01w\x01x\x01y")
	if n < 40 || n > 120 {
		t.Errorf("%d of 200 arguments have the earlier key", n)
	}
}

// The option around a list in a command only tells nil from empty.
func TestOptionalListsAreNoLevelOfNesting(t *testing.T) {
	if countArguments(t, "record { opt vec record { opt vec text } }",
		`(record { opt vec { record { opt vec { "deep" } } } })`, "deep") == 0 {
		t.Error("the list within a list of structs is always empty")
	}
}

func TestListsAreAbsentEmptyAndFilled(t *testing.T) {
	// The header ends with the type null, the number of arguments, and the index of the first one's type.
	const params, earlier, header = "opt vec null", "(null)", "\x7f\x01\x00"
	for name, list := range map[string]string{"absent": "\x00", "empty": "\x01\x00", "filled": "\x01\x02"} {
		if countArguments(t, params, earlier, header+list) == 0 {
			t.Errorf("no list is %s", name)
		}
	}
}
