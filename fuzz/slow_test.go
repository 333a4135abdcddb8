package fuzz

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// slowAfterJump is an invariant that never ends once $y is set.
const slowAfterJump = `(func (export "canister_query invariant_p")
	(if (global.get $y) (then ` + endless + `)) (call $answer (i32.const 1)))`

func TestASlowStateEndsOnlyItsSequence(t *testing.T) {
	app := watModule(t, "app", increment, pong, slowAfterJump, `(func (export "canister_update jump")
		(if (i32.eq (global.get $x) (i32.const 3)) (then (global.set $y (i32.const 1)))) (call $ok))`)
	r := searched(t, testConfig{Steps: 2000, FailOn: sequence.FailOnAll}, limited(app, "Fuel=5000000"))

	wantVerdict(t, r, verdict.Held, "but app.invariant_p was too slow in some states")
	if p := r.Canisters[0].Properties[0]; 20*p.Unknown > p.Calls {
		t.Errorf("%d checks had no answer, and %d had one", p.Unknown, p.Calls)
	}
	if w := r.Warnings[0]; w.Steps != 4 || !strings.Contains(w.Lines[len(w.Lines)-1], "app.jump") {
		t.Errorf("the example is %q, want three increments and the jump", w.Lines)
	}
}

func TestAPropertyThatIsSlowAfterEveryUpdate(t *testing.T) {
	const jump = `(func (export "canister_update jump") (global.set $y (i32.const 1)) (call $inc) (call $ok))`
	const few = `(func (export "canister_query invariant_few") (call $answer (i32.lt_u (global.get $x) (i32.const 5))))`
	search := func(parts ...string) *runner.Result {
		return searched(t, testConfig{Steps: 1000}, limited(watModule(t, "app", parts...), "Fuel=100000"))
	}

	wantVerdict(t, search(jump, slowAfterJump), verdict.Undecided, "too slow")
	wantVerdict(t, search(jump, slowAfterJump, few), verdict.Violation, "invariant_few is false")
}

func TestASlowPropertyDoesNotBlindTheOthers(t *testing.T) {
	const jump = `(func (export "canister_update jump")
		(if (i32.eq (global.get $x) (i32.const 3)) (then (global.set $y (i32.const 1)))) (call $ok))`
	const few = `(func (export "canister_query invariant_few")
		(call $answer (i32.lt_u (i32.mul (global.get $x) (global.get $y)) (i32.const 6))))`
	app := limited(watModule(t, "app", increment, jump, slowAfterJump, few), "Fuel=100000")
	wantVerdict(t, searched(t, testConfig{Steps: 5000}, app), verdict.Violation, "invariant_few is false")
}
