package fuzzer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
)

func TestRefusals(t *testing.T) {
	for _, tc := range []struct{ results, refusal, success string }{
		{"bool", "false", "true"},
		{"bool, text", `false, "sold out"`, `true, "not bad"`},
		{"opt nat", "null", "opt 0"},
		{"opt text", "null", `opt "id-1"`},
		{"opt text", `opt "not your order"`, "null"},
		{"opt variant { NotOwner; Paused }", "opt variant { Paused }", "null"},
		{"opt variant { open; notified; unknown }", "null", "opt variant { open }"},
		{"opt variant { Ok; Err }", "null", "opt variant { Ok }"},
		{"opt variant { Ok; Full }", "opt variant { Full }", "opt variant { Ok }"},
		{"opt text", `opt "balance is low"`, "null"},
		{"variant { Ok; Pending; PendingOrderExists }", "variant { PendingOrderExists }", "variant { Pending }"},
		{"variant { ok; err : text }", `variant { err = "` + strings.Repeat("a", 5000) + `" }`, "variant { ok }"},
		{"text", `"Insufficient funds"`, `"Noted"`},
		{"record { a : opt bool; success : bool }", "record { a = opt true; success = false }",
			"record { a = opt false; success = true }"},
		{"variant { ok : nat; soldOut }", "variant { soldOut }", "variant { ok = 1 }"},
		{"variant { Success; SuccessQueued; Full }", "variant { Full }", "variant { SuccessQueued }"},
		{"variant { Done; Error : text }", `variant { Error = "" }`, "variant { Done }"},
		{"variant { notified; not_member }", "variant { not_member }", "variant { notified }"},
	} {
		app := described(t, watModule(t, "app", increment), "service : { inc : () -> ("+tc.results+") }")
		target := newTestTarget(t, Config{}, app)
		s, m := newStats(target), target.apps[0].last.byName["inc"]
		for want, text := range []string{tc.refusal, tc.success} {
			reply, err := candid.Encode("("+text+")", app.Interface.Methods["inc"].Results)
			if err != nil {
				t.Fatal(err)
			}
			s.answered(m.center, &fsm.Result{Status: fsm.StatusReplied, Reply: reply})
			if got := s.centers[m.center].Succeeded; got != uint64(want) {
				t.Errorf("%s: %d successes after (%s), want %d", tc.results, got, text, want)
			}
		}
	}
}

// An update that always replies false has not been tested. A query may well answer so.
func TestUpdateThatAlwaysRepliesFalse(t *testing.T) {
	const method = `(func (export "canister_%s") (call $append (i32.const 200) (i32.const 8)) (call $ok))`
	app := watModule(t, "app", alwaysTrue, `(data (i32.const 200) "DIDL\00\01\7e\00")`,
		fmt.Sprintf(method, "update f"), fmt.Sprintf(method, "query g"))
	r := searched(t, Config{Steps: 300, Jobs: 2}, app)
	wantVerdict(t, r, Held, "but 1 of 1 update never succeeded")
	if never := r.NeverSucceeded(); len(never) != 1 || !strings.HasPrefix(never[0].Errors[0].Text, "replied: false") {
		t.Errorf("never succeeded: %+v, want only f with its reply", never)
	}
	wantNote(t, r, "taken for refusals")
	strict := Config{Steps: 300, FailOn: Set[Problem]{ProblemNeverSucceeded}}
	wantVerdict(t, searched(t, strict, app), Undecided, "never succeeded")
}
