package runner

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/workload"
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
		target, m := targetWith(t, "() -> ("+tc.results+")")
		s, app := NewStats(target), target.Apps[0]
		for want, text := range []string{tc.refusal, tc.success} {
			reply, err := candid.Encode("("+text+")", app.Interface.Methods["inc"].Results)
			if err != nil {
				t.Fatal(err)
			}
			s.recordResult(m.Center, &fsm.Result{Status: fsm.StatusReplied, Reply: reply})
			if got := s.Centers[m.Center].Succeeded; got != uint64(want) {
				t.Errorf("%s: %d successes after (%s), want %d", tc.results, got, text, want)
			}
		}
	}
}

// Frequent errors are counted by kind, also among more rare kinds than are kept.
func TestMostCommonErrors(t *testing.T) {
	target, m := targetWith(t, `() -> (variant { Ok; Err : variant { Low : nat; Frozen; Other : text } })`)
	s, app := NewStats(target), target.Apps[0]
	fail := func(format string, args ...any) {
		reply, err := candid.Encode("(variant { Err = variant { "+fmt.Sprintf(format, args...)+" } })",
			app.Interface.Methods["inc"].Results)
		if err != nil {
			t.Fatal(err)
		}
		s.recordResult(m.Center, &fsm.Result{Status: fsm.StatusReplied, Reply: reply})
	}
	for i := range 100 {
		fail(`Other = "no %s"`, strings.Repeat("a", i))
	}
	for i := range 9 {
		if fail("Low = %d", i); i < 3 {
			fail("Frozen")
		}
		if i < 5 {
			s.recordResult(m.Center,
				&fsm.Result{Status: fsm.StatusRejected, Text: fmt.Sprintf("order %d is closed", i)})
		}
	}
	want := []ErrorCount{{"Err: Low(0) and similar", 9}, {"rejected: order 0 is closed and similar", 5},
		{"Err: Frozen", 3}}
	if got := s.Centers[m.Center].errors.mostCommon(m, app.Interface); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAssertionsDifferByLine(t *testing.T) {
	target, _ := targetWith(t, "() -> ()")
	s := NewStats(target)
	first := s.Masked("order 1: assertion failed at app.mo:57.5-57.30")
	if other := s.Masked("order 1: assertion failed at app.mo:58.5-58.30"); other == first {
		t.Errorf("two assertions have the kind %q", first)
	}
	if again := s.Masked("order 22: assertion failed at app.mo:57.5-57.30"); again != first {
		t.Errorf("one assertion has the kinds %q and %q", first, again)
	}
}

// targetWith returns the target of a canister with the one update inc, which has the given Candid type, and that
// method.
func targetWith(t *testing.T, candidType string) (*Target, *Method) {
	t.Helper()
	d, err := candid.Parse("service : { inc : " + candidType + " }")
	if err != nil {
		t.Fatal(err)
	}
	m := workload.Module{Name: "app", Updates: []string{"inc"}, Interface: d}
	target, err := NewTarget(Config{Canisters: []Canister{{Module: m, ID: 1}}})
	if err != nil {
		t.Fatal(err)
	}
	return target, target.Apps[0].Last.ByName["inc"]
}
