package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
)

// talker returns a module whose hooks and method "say" print their argument, and then trap if it has 4 bytes. Its
// composite query "ask" passes its argument to the given management method, and replies with the reply or reject text.
func talker(method string) []byte {
	return must(canister.ParseWAT(fmt.Appendf(nil, `(module
  (import "ic0" "msg_arg_data_size" (func $size (result i32)))
  (import "ic0" "msg_arg_data_copy" (func $copy (param i32 i32 i32)))
  (import "ic0" "msg_reject_msg_size" (func $why_size (result i32)))
  (import "ic0" "msg_reject_msg_copy" (func $why (param i32 i32 i32)))
  (import "ic0" "debug_print" (func $print (param i32 i32)))
  (import "ic0" "trap" (func $trap (param i32 i32)))
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (import "ic0" "call_new" (func $new (param i32 i32 i32 i32 i32 i32 i32 i32)))
  (import "ic0" "call_data_append" (func $carry (param i32 i32)))
  (import "ic0" "call_perform" (func $perform (result i32)))
  (memory 1)
  (data (i32.const 0) %q)
  (table funcref (elem $replied $rejected))
  (func $arg (result i32 i32) (call $copy (i32.const 64) (i32.const 0) (call $size)) (i32.const 64) (call $size))
  (func $replied (param i32) (call $append (call $arg)) (call $reply))
  (func $rejected (param i32)
    (call $why (i32.const 64) (i32.const 0) (call $why_size)) (call $append (i32.const 64) (call $why_size)) (call $reply))
  (func $talk (export "canister_init") (export "canister_post_upgrade")
    (call $print (call $arg))
    (if (i32.eq (call $size) (i32.const 4)) (then (call $trap (call $arg)))))
  (func (export "canister_update say") (call $talk) (call $reply))
  (func (export "canister_update mute") (call $trap (i32.const 0) (i32.const 0)))
  (func (export "canister_update divide") (drop (i32.div_u (i32.const 1) (i32.const 0))))
  (func (export "canister_composite_query ask")
    (call $new (i32.const 0) (i32.const 0) (i32.const 0) (i32.const %d) (i32.const 0) (i32.const 0) (i32.const 1) (i32.const 0))
    (call $carry (call $arg))
    (drop (call $perform))))`, method, len(method))))
}

// logging returns a cluster under rules that keeps logs.
func logging(t *testing.T, rules Rules) *replica {
	r := newReplica(t, Config{Engine: newEngine(t, canister.OptSpeed, sharedCache), CanisterLog: func(CanisterID, string) {}})
	r.moveTo(rules)
	return r
}

func (r *replica) queryRecord(name, method, fields string, caller []byte) Result {
	arg := must(candid.Encode("(record { "+fields+" })", nil))
	return must(r.Query(Query{Canister: name, Method: method, Arg: arg, Caller: caller})).Result
}

func TestCanisterLogs_FollowInstallations(t *testing.T) {
	code := func(kind Kind, arg string) Message {
		return Message{Kind: kind, Canister: "a", Module: talker(logsMethod), Arg: []byte(arg)}
	}
	uninstall := update(ManagementCanister, "uninstall_code", string(must(candid.Encode("(record { "+id(1)+" })", nil))))
	steps := []struct {
		msg        Message
		add4, add5 []string
		purges     bool
	}{
		// The ID of a failed installation goes to the next canister.
		{msg: code(KindInstall, "lost")},
		{msg: code(KindInstall, "first"), add4: []string{"first"}, add5: []string{"first"}},
		{msg: update("a", "say", "boom"), add4: []string{"boom", "[TRAP]: canister trapped: boom"}, add5: []string{"boom", "[TRAP]: boom"}},
		{msg: update("a", "mute", ""), add4: []string{"[TRAP]: canister trapped: "}, add5: []string{"[TRAP]: (no message)"}},
		{msg: update("a", "divide", ""), add4: []string{"[TRAP]: integer divide by zero"}, add5: []string{"[TRAP]: integer division by 0"}},
		{msg: code(KindUpgrade, "post"), add4: []string{"post"}, add5: []string{"post", "[TRAP]: post"}},
		{msg: code(KindReinstall, "init"), add4: []string{"init"}, add5: []string{"init", "[TRAP]: init"}},
		{msg: code(KindUpgrade, "newer"), add4: []string{"newer"}, add5: []string{"newer"}},
		{msg: code(KindReinstall, "fresh"), add4: []string{"fresh"}, add5: []string{"fresh"}, purges: true},
		{msg: uninstall, purges: true},
		{msg: code(KindReinstall, "again"), add4: []string{"again"}, add5: []string{"again"}},
	}
	for _, rules := range []Rules{Rules4, Rules5} {
		r := logging(t, rules)
		var all []string
		first, texts := 0, map[uint64]string{}
		for i, s := range steps {
			r.one(s.msg)
			if rules < Rules5 {
				s.add5, s.purges = s.add4, false
			}
			if s.purges {
				first = len(all)
			}
			all = append(all, s.add5...)
			var got []string
			for _, record := range r.logs.of(1) {
				if !strings.HasPrefix(record.Text, "trapped in ") { // a backtrace
					got = append(got, record.Text)
				}
				if text, seen := texts[record.Index]; seen && text != record.Text {
					t.Errorf("rule set %d, step %d: %q has the index of %q", rules, i, record.Text, text)
				}
				texts[record.Index] = record.Text
			}
			if !slices.Equal(got, all[first:]) {
				t.Fatalf("rule set %d, step %d: the log is %q, want %q", rules, i, got, all[first:])
			}
		}
	}
}

func TestFetchCanisterLogs(t *testing.T) {
	r := logging(t, Rules5)
	r.one(Message{Kind: KindInstall, Canister: "a", Module: talker(logsMethod), Arg: []byte("first")})
	r.one(update("a", "say", "second"))
	fetch := func(fields string, caller []byte) Result {
		return r.queryRecord(ManagementCanister, logsMethod, fields, caller)
	}
	all := fetch(id(1), nil)
	wantParts(t, r.text(logsMethod, all), "first", "second")
	second := fetch(id(1)+"; filter = opt variant { by_idx = record { start = 1; end = 99999999999999999999 } }", nil)
	if got := r.text(logsMethod, second); strings.Contains(got, "first") || !strings.Contains(got, "second") {
		t.Errorf("filtered: %s", got)
	}
	wantRejected(t, fetch(id(1)+"; filter = opt variant { by_idx = record { start = 1 } }", nil), codeReject, "filter: end")
	wantRejected(t, fetch(id(9), nil), codeDestination, "there is no canister")
	wantRejected(t, fetch("", nil), codeReject, "canister_id")
	const denial = "Caller rrkah-fqaaa-aaaaa-aaaaq-cai is not allowed to access canister logs"
	wantRejected(t, fetch(id(1), canister.Principal(1)), codeReject, denial)
	wantRejected(t, r.as(nil, logsMethod, id(1)), codeReject, "only as a query")

	wantReply(t, r.queryRecord("a", "ask", id(1), nil), denial)
	wantStatus(t, r.set(1, "log_visibility = opt variant { public }"), StatusReplied)
	wantReply(t, r.queryRecord("a", "ask", id(1), nil), string(all.Reply))

	// Logs cannot be rolled back, so they would make a search depend on its earlier sequences.
	e := explored{NewExplorer(r.Machine), t}
	e.send(update("a", "say", "third"))
	got := must(e.Query(Query{Canister: "a", Method: "ask", Arg: must(candid.Encode("(record { "+id(1)+" })", nil))}, 0))
	if text := r.text(logsMethod, got); strings.Contains(text, "idx") {
		t.Errorf("an explorer has logs: %s", text)
	}
}

func TestCanisterMetrics_IsAQuery(t *testing.T) {
	wantRejected(t, logging(t, Rules4).queryRecord(ManagementCanister, metricsMethod, id(1), nil), codeReject, "no costs")
	r := logging(t, Rules5)
	r.one(Message{Kind: KindInstall, Canister: "a", Module: talker(metricsMethod)})
	want := string(r.as(nil, metricsMethod, id(1)).Reply)
	wantReply(t, r.queryRecord(ManagementCanister, metricsMethod, id(1), nil), want)
	wantStatus(t, r.set(1, "status_visibility = opt variant { public }"), StatusReplied)
	wantRejected(t, r.queryRecord(ManagementCanister, metricsMethod, id(1), []byte{7}), codeError, "not a controller")
	wantParts(t, string(r.queryRecord("a", "ask", id(1), nil).Reply), "Only the controllers")
	wantStatus(t, r.set(1, "controllers = opt vec { "+principalText(canister.Principal(1))+" }"), StatusReplied)
	wantReply(t, r.queryRecord("a", "ask", id(1), nil), want)
}
