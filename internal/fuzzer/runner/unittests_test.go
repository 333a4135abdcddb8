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
