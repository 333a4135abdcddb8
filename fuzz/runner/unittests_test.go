package runner

import (
	"strings"
	"testing"
)

func TestHeldSaysWhatTheSearchLacksOfTheTests(t *testing.T) {
	for want, u := range map[string]UnitTests{
		"0 steps. ": {},
		"but the recording was cut short before 74 unit tests of app": {Unstarted: 74},
		"but the tests of app give New arguments":                     {OtherArgs: []string{"TestLimit"}},
	} {
		u.Canister = "app"
		r := Result{UnitTests: []UnitTests{u}}
		if got := r.heldSummary().String(); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// Clients that learn from the tests may never make a valid call of a method that no test calls.
func TestCaveatsNameTheUncalledMethods(t *testing.T) {
	r := Result{UnitTests: []UnitTests{{Canister: "app", Tests: 1, Calls: 3, Uncalled: []string{"Refund"}}}}
	caveats := r.UnitTestCaveats()
	if len(caveats) != 1 || caveats[0].String() != "app: no test calls app.Refund." {
		t.Errorf("got %q", caveats)
	}

	r.UnitTests[0].Uncalled = nil
	if caveats := r.UnitTestCaveats(); len(caveats) != 0 {
		t.Errorf("with a test of each method, got %q", caveats)
	}
}
