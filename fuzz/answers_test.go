package fuzz

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// count is a query of $x, which an upgrade resets.
const count = `(func (export "canister_query count") (call $answer (i32.add (global.get $x) (i32.const 48))))`

var failOnState = sequence.Set[sequence.Problem]{sequence.ProblemState}

func TestUpgradeThatLosesState(t *testing.T) {
	app := watModule(t, "app", increment, count, alwaysTrue)
	all, err := sequence.ParseFailOn([]string{"all"})
	if err != nil || all.String() != "calls,fuel,memory,traps" {
		t.Fatalf("all names %s: %v", all, err)
	}
	onlyInc := []workload.Call{{Weight: 1, Canister: "app", Method: "inc"}}
	r := searched(t, testConfig{Steps: 1000, FailOn: all, Calls: onlyInc}, app)
	if wantVerdict(t, r, verdict.Held, ""); len(r.Warnings) != 1 || r.Warnings[0].Problem != sequence.ProblemState {
		t.Errorf("warnings %+v, want one about the state", r.Warnings)
	}
	r = searched(t, testConfig{FailOn: failOnState}, app)
	wantVerdict(t, r, verdict.Violation, "the answer of app.count changes in an upgrade after 2 steps")
	_, text, _ := strings.Cut(string(r.Violations[0].Text), "\n")
	wantVerdict(t, replayedText(t, newTestTarget(t, testConfig{}, app), text), verdict.Violation,
		`from "1" to "0", for user1`)
}

func TestComparedQueries(t *testing.T) {
	plain := watModule(t, "app", increment, count, alwaysTrue)
	// This count reveals $x only if its argument ends with the byte 5.
	withArgument := described(t, watModule(t, "app", increment, alwaysTrue, `(func (export "canister_query count")
		(call $copy (i32.const 8) (i32.sub (call $size) (i32.const 1)) (i32.const 1))
		(call $answer (i32.mul (global.get $x) (i32.eq (i32.load8_u (i32.const 8)) (i32.const 5)))))`),
		"service : { count : (nat) -> () query; inc : (opt text, opt nat) -> () }")
	reconfigured, newer := plain, plain
	reconfigured.UpgradeArg = []byte("new limits")
	newer.Old = new(watModule(t, "app", increment, count).Module)
	const inc, upgrade = "user1 calls app.inc (null, null)", "upgrade app"
	for _, tc := range []struct {
		name  string
		app   runner.Canister
		steps []string
		want  verdict.Verdict
	}{
		{"no change", plain, []string{upgrade}, verdict.Held},
		{"argument unknown", withArgument, []string{inc, upgrade}, verdict.Held},
		{"argument from a step", withArgument, []string{"user2 calls app.count (5)", inc, upgrade}, verdict.Violation},
		{"argument from an update", withArgument, []string{`user1 calls app.inc (opt "a", opt 5)`, upgrade},
			verdict.Violation},
		{"new upgrade argument", reconfigured, []string{inc, upgrade}, verdict.Held},
		{"same upgrade argument", reconfigured, []string{upgrade, inc, upgrade}, verdict.Violation},
		{"another module", newer, []string{inc, upgrade}, verdict.Held},
		{"the new module again", newer, []string{upgrade, inc, upgrade}, verdict.Violation},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r := replayedText(t, newTestTarget(t, testConfig{FailOn: failOnState}, tc.app), tc.steps...)
			wantVerdict(t, r, tc.want, "")
		})
	}
}

// The answers depend on the time, on the argument, and on state that a call in progress changes.
func TestUpgradeThatKeepsState(t *testing.T) {
	app := watModule(t, "app", caller("2", "", "(i32.store8 (i32.const 50) (global.get $y))", ""),
		`(@custom "icp:private enhanced-orthogonal-persistence" "")
		(func (export "canister_query get") (i64.store (i32.const 42) (call $time))
			(i32.store (i32.const 38) (call $size)) (call $append (i32.const 38) (i32.const 13)) (call $ok))`)
	r := searched(t, testConfig{FailOn: failOnState, Steps: 2000}, app, watModule(t, "peer", pong))
	wantVerdict(t, r, verdict.Held, "")
}

func TestARandomAnswerIsNoLossOfState(t *testing.T) {
	const random = `(module (import "wasi_snapshot_preview1" "random_get" (func $random (param i32 i32) (result i32)))`
	const key = `(func (export "canister_query key") (drop (call $random (i32.const 40) (i32.const 16)))
		(call $append (i32.const 40) (i32.const 16)) (call $ok))`
	m, err := workload.ParseModule("app", []byte(strings.Replace(prelude, "(module", random, 1)+key+count+alwaysTrue+")"))
	if err != nil {
		t.Fatal(err)
	}
	target := newTestTarget(t, testConfig{FailOn: failOnState}, runner.Canister{Module: m})
	wantVerdict(t, replayedText(t, target, "upgrade app"), verdict.Held, "")
}

func TestFailOnStateNeedsAQuery(t *testing.T) {
	r := searched(t, testConfig{FailOn: failOnState, Steps: 100}, watModule(t, "app", increment, alwaysTrue))
	wantVerdict(t, r, verdict.Undecided, "no query was asked")
}

func TestCompositeQueriesAreCompared(t *testing.T) {
	app := watModule(t, "app", increment, alwaysTrue, strings.Replace(count, "_query", "_composite_query", 1))
	onlyInc := []workload.Call{{Weight: 1, Canister: "app", Method: "inc"}}
	for _, calls := range [][]workload.Call{nil, onlyInc} {
		r := searched(t, testConfig{FailOn: failOnState, Calls: calls}, app)
		wantVerdict(t, r, verdict.Violation, "the answer of app.count changes in an upgrade after 2 steps")
	}
}

// The composite query front.get traps if its call of app.pong fails.
func TestCompositeQueryWithFailingCallee(t *testing.T) {
	app := watModule(t, "app", increment, alwaysTrue,
		`(func (export "canister_query pong") (if (global.get $x) (then unreachable)) (call $answer (i32.const 1)))`)
	front := watModule(t, "front", strings.Replace(outsideJudge, "invariant_outside", "get", 1))
	target := newTestTarget(t, testConfig{FailOn: sequence.Set[sequence.Problem]{sequence.ProblemState,
		sequence.ProblemTrap}}, app, front)
	const get = "user1 calls front.get"
	wantVerdict(t, replayedText(t, target, get, "stop app", get, "upgrade front", "start app", get), verdict.Held, "")
	wantVerdict(t, replayedText(t, target, "user1 calls app.inc", get), verdict.Violation, "front.get traps")
}
