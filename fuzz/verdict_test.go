package fuzz

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

func TestOneWayCallIsNoTrap(t *testing.T) {
	notify := func(onReply, onReject string) runner.Canister {
		return watModule(t, "app", alwaysTrue, `(table 1 funcref) (func (export "canister_update notify")
			(i32.store8 (i32.const 107) (i32.const 2))
			(call $new (i32.const 100) (i32.const 10) (i32.const 110) (i32.const 4)
				(i32.const `+onReply+`) (i32.const 0) (i32.const `+onReject+`) (i32.const 0))
			(drop (call $perform)) (call $ok))`)
	}
	cfg, peer := testConfig{Steps: 300, FailOn: sequence.Set[sequence.Problem]{sequence.ProblemTrap}},
		watModule(t, "peer", pong)
	wantVerdict(t, searched(t, cfg, notify("-1", "-1"), peer), verdict.Held, "")
	wantVerdict(t, searched(t, cfg, notify("7", "-1"), peer), verdict.Violation,
		"the callback of app for peer.pong traps")
	r := replayedText(t, newTestTarget(t, cfg, notify("-1", "7"), peer), "1 user1 calls app.notify",
		"run peer.pong of 1", "return peer.pong of 1", "4 user1 calls app.notify", "reject peer.pong of 4")
	wantVerdict(t, r, verdict.Violation, "traps after 5 steps")
	if line := r.Violations[0].EventLines()[2]; !strings.HasSuffix(line, "ignores the response to its one-way call") {
		t.Errorf("the reply is described as %q", line)
	}
}

// outsideJudge has a composite invariant that passes on the reply of the query pong of canister 1, and traps on a
// reject.
const outsideJudge = `(table funcref (elem $replied $rejected))
	(func $replied (param i32) (call $copy (i32.const 8) (i32.const 0) (i32.const 1))
		(call $answer (i32.load8_u (i32.const 8))))
	(func $rejected (param i32) unreachable)
	(func (export "canister_composite_query invariant_outside")
		(i32.store8 (i32.const 107) (i32.const 1))
		(call $new (i32.const 100) (i32.const 10) (i32.const 110) (i32.const 4)
			(i32.const 0) (i32.const 0) (i32.const 1) (i32.const 0))
		(drop (call $perform)))`

func TestStopsLeaveCompositePropertiesAnswered(t *testing.T) {
	app := watModule(t, "app", increment,
		`(func (export "canister_query pong") (call $answer (i32.lt_u (global.get $x) (i32.const 9))))`)
	target := newTestTarget(t, testConfig{}, app, watModule(t, "judge", outsideJudge), watModule(t, "other", increment))
	for _, stopped := range []string{"app", "other"} {
		r := replayedText(t, target, "stop "+stopped, "wait 1s", "wait 1s", "wait 1s", "wait 1s")
		if wantVerdict(t, r, verdict.Held, ""); r.Canisters[1].Properties[0].Unknown != 0 {
			t.Errorf("with %s stopped: %+v", stopped, r.Canisters[1].Properties[0])
		}
	}
	r := replayedText(t, target, "stop other", "user1 calls app.inc times 9", "start other", "wait 1s")
	wantVerdict(t, r, verdict.Violation, "judge.invariant_outside is false after 11 steps")
}

func TestPlainTextIsShownAsText(t *testing.T) {
	app := watModule(t, "app", xIsZero, `(func (export "canister_update f") (call $inc)
		(call $append (i32.const 110) (i32.const 4)) (call $ok))`)
	target := newTestTarget(t, testConfig{}, app)
	for digits, want := range map[string][2]string{
		"6c6f636b20c3a40a": {`"lock ä\n"`, `"lock ä\n"`},
		"1b5b":             {`bytes "\1b\5b"`, "hex 1b5b"},
	} {
		f := replayedText(t, target, "user1 calls app.f hex "+digits).Violations[0]
		got := slices.Concat(f.EventLines(), f.Example())
		if !slices.Equal(got, []string{"1  user1 calls app.f " + want[0] + `, which replies "pong"`,
			"1 user1 calls app.f " + want[1]}) {
			t.Errorf("hex %s is shown as %q", digits, got)
		}
	}
}

func TestOnlyGuessedArgumentsAreNoted(t *testing.T) {
	app := watModule(t, "app", increment, pong)
	calls := []workload.Call{{Weight: 1, Canister: "app", Method: "inc", Arg: []byte("a")}}
	if r := searched(t, testConfig{Steps: 50, Calls: calls}, app); strings.Contains(strings.Join(r.Notes, ""),
		"guessed") {
		t.Errorf("notes %q, although the argument was given", r.Notes)
	}
	wantNote(t, searched(t, testConfig{Steps: 50}, app), "app has no Candid interface")
	wantNote(t, searched(t, testConfig{Steps: 50}, described(t, app, "service : { inc : () -> () }")), "app lacks pong")
}

func TestUpdatesThatNeverSucceed(t *testing.T) {
	app := watModule(t, "app", increment, alwaysTrue, `(func (export "canister_update f") unreachable)
		(func (export "canister_query g") unreachable)`)
	r := searched(t, testConfig{Steps: 600, Jobs: 2}, app)
	wantVerdict(t, r, verdict.Held, "held in 600 steps, but 1 of 2 updates never succeeded, most often app.f (trapped")
	const want = "1 of 2 updates never succeeded, most often app.f (trapped: "
	if !strings.HasPrefix(r.Headline().String(), want) {
		t.Errorf("the headline %q does not begin with %q", r.Headline(), want)
	}
	if f := r.NeverSucceeded()[0]; f.Name != "app.f" || len(f.Errors) != 1 || f.Errors[0].Calls != f.Calls {
		t.Errorf("the first method that never succeeded: %+v", f)
	}
	strict := testConfig{Steps: 300, FailOn: sequence.Set[sequence.Problem]{sequence.ProblemNeverSucceeded}}
	wantVerdict(t, searched(t, strict, app), verdict.Undecided, "1 of 2 updates never succeeded")
	wantVerdict(t, replayedText(t, newTestTarget(t, strict, app), "user1 calls app.inc"), verdict.Held, "")
	wantVerdict(t, searched(t, strict, watModule(t, "app", increment, alwaysTrue)), verdict.Held, "")
	strict.Off = sequence.Faults
	wantVerdict(t, searched(t, strict, watModule(t, "app", increment)), verdict.Undecided, "nothing was judged")
}
