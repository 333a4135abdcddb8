package fuzz

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// An update that always replies false has not been tested. A query may well answer so.
func TestUpdateThatAlwaysRepliesFalse(t *testing.T) {
	const method = `(func (export "canister_%s") (call $append (i32.const 200) (i32.const 8)) (call $ok))`
	app := watModule(t, "app", alwaysTrue, `(data (i32.const 200) "DIDL\00\01\7e\00")`,
		fmt.Sprintf(method, "update f"), fmt.Sprintf(method, "query g"))
	r := searched(t, testConfig{Steps: 300, Jobs: 2}, app)
	wantVerdict(t, r, verdict.Held, "1 of 1 update never succeeded, most often app.f (replied: false")
	if never := r.NeverSucceeded(); len(never) != 1 || !strings.HasPrefix(never[0].Errors[0].Text, "replied: false") {
		t.Errorf("never succeeded: %+v, want only f with its reply", never)
	}
	wantNote(t, r, "taken for refusals")
	strict := testConfig{Steps: 300, FailOn: sequence.Set[sequence.Problem]{sequence.ProblemNeverSucceeded}}
	wantVerdict(t, searched(t, strict, app), verdict.Undecided, "never succeeded")
}
