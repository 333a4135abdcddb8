package fsm

import (
	"fmt"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
)

// These tests compare details of the System API under Rules4 and Rules5.

func TestInit_SeesTheNewVersionAndNoTimer(t *testing.T) {
	const due = int64(time.Hour)
	storing := func(value string) []byte {
		return puppet(t, fmt.Sprintf(`(func (export "canister_init") (i64.store (i32.const 0) %s))`, value))
	}
	for rules, want := range map[Rules]struct{ lag, timer uint64 }{Rules4: {lag: 1, timer: uint64(due)}, Rules5: {}} {
		r := underRules(t, rules, storing("(call $version)"), "a")
		if seen, now := r.count("a"), r.state.canister(1).Version; seen != now-want.lag {
			t.Errorf("rule set %d: canister_init saw version %d, and it is %d now", rules, seen, now)
		}
		wantReply(t, r.one(run("a", timer(due)+reply(""))), "")
		module := storing("(call $timer_set (i64.const 0))")
		wantStatus(t, r.one(Message{Kind: KindReinstall, Canister: "a", Module: module}), StatusReplied)
		if seen := r.count("a"); seen != want.timer {
			t.Errorf("rule set %d: canister_init saw the timer %d, want %d", rules, seen, want.timer)
		}
	}
}

func TestBestEffortCall_ExpiresInTheQueue(t *testing.T) {
	for name, c := range map[string]struct {
		rules        Rules
		delivery     time.Duration
		runs, burned uint64
		a, b         int64
	}{
		"in time":      {rules: Rules5, delivery: time.Second - 1, runs: 1, a: -30, b: 30},
		"late":         {rules: Rules5, delivery: time.Second, burned: 100, a: -100},
		"late, Rules4": {rules: Rules4, delivery: time.Second, runs: 1, burned: 70, a: -100, b: 30},
	} {
		t.Run(name, func(t *testing.T) {
			r := underRules(t, c.rules, puppet4(t, ""), "a", "b")
			sent := r.apply(&Round{Messages: []Message{run("a", within(1)+pay(2, count+accept(30)+reply("")))}})
			done := append(r.apply(&Round{Time: sent.Time + int64(c.delivery)}).Completed, r.rest()...)
			if len(done) != 1 || r.count("b") != c.runs {
				t.Errorf("completed %+v, and the callee ran %d times; want %d", done, r.count("b"), c.runs)
			}
			r.wantCycles(c.burned, c.a, c.b)
		})
	}
}

func TestCall_OfAMethodThatIsNotUTF8(t *testing.T) {
	msg := run("a", call{to: 1, method: "r\xffn", onReject: replyCode}.script())
	wantStatus(t, underRules(t, Rules4, puppet(t, ""), "a").one(msg), StatusTrapped)
	wantNumber(t, underRules(t, Rules5, puppet(t, ""), "a").ends(msg), codeError)
}

func TestImports_OfRules5(t *testing.T) {
	for _, address := range []string{"i32", "i64"} {
		module := must(canister.ParseWAT(fmt.Appendf(nil, `(module
			(import "ic0" "subnet_self_node_count" (func $nodes (result i32)))
			(import "ic0" "cost_http_request_v2" (func $cost (param %[1]s %[1]s %[1]s)))
			(import "ic0" "msg_reply_data_append" (func $append (param %[1]s %[1]s)))
			(import "ic0" "msg_reply" (func $reply))
			(memory %[1]s 1) (data (%[1]s.const 0) "overwritten")
			(func (export "canister_update read")
				(call $cost (%[1]s.const 32) (%[1]s.const 8) (%[1]s.const 4))
				(i32.store (%[1]s.const 0) (call $nodes))
				(call $append (%[1]s.const 0) (%[1]s.const 8))
				(call $reply))
			(func (export "canister_update outside") (call $cost (%[1]s.const 65535) (%[1]s.const 2) (%[1]s.const 0))))`, address)))
		refused := underRules(t, Rules4, nil).one(Message{Kind: KindInstall, Canister: "a", Module: module})
		wantParts(t, refused.Text, "ic0.cost_http_request_v2, ic0.subnet_self_node_count (the System API has no such function)")
		r := underRules(t, Rules5, module, "a")
		wantNumber(t, r.one(update("a", "read", "")), 13)
		wantStatus(t, r.one(update("a", "outside", "")), StatusTrapped)
	}
}
