package fsm

import (
	"encoding/binary"
	"fmt"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
)

// clockReader returns a module with the given custom sections. Each query reads the monotonic clock once, as package
// guest does, and all but "plain" read something more. "now" prints, and replies with the time.
func clockReader(sections string) []byte {
	return must(canister.ParseWAT(fmt.Appendf(nil, `(module
  (import "wasi_snapshot_preview1" "clock_time_get" (func $clock (param i32 i64 i32) (result i32)))
  (import "wasi_snapshot_preview1" "random_get" (func $random (param i32 i32) (result i32)))
  (import "ic0" "time" (func $time (result i64)))
  (import "ic0" "debug_print" (func $print (param i32 i32)))
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (memory 1)
  (func $read (param i32) (drop (call $clock (local.get 0) (i64.const 0) (i32.const 0))))
  (func $plain (export "canister_query plain") (call $read (i32.const 1)) (call $reply))
  (func (export "canister_query monotonic") (call $read (i32.const 1)) (call $plain))
  (func (export "canister_query round") (drop (call $time)) (call $plain))
  (func (export "canister_query random") (drop (call $random (i32.const 0) (i32.const 8))) (call $plain))
  (func (export "canister_query trap") (call $read (i32.const 1)) (call $read (i32.const 0)) unreachable)
  (func (export "canister_query now")
    (call $print (i32.const 0) (i32.const 1))
    (call $read (i32.const 0)) (call $append (i32.const 0) (i32.const 8)) (call $plain))
  (func (export "canister_update write") (i32.store (i32.const 64) (i32.const 1)) (call $reply))
  %s)`, sections)))
}

// The sections are spelled out, since stored modules have them.
func TestClockReadsNeedADeclaration(t *testing.T) {
	const goPackage = `(@custom "icp:public lockstep:go" "app")`
	declaring := func(text string) string {
		return goPackage + `(@custom "icp:private lockstep:go:clock-reads" "` + text + `")`
	}
	for name, tc := range map[string]struct {
		sections      string
		plain, others bool
	}{
		"another language":        {},
		"an earlier release":      {sections: goPackage, plain: true, others: true},
		"declared":                {sections: declaring("1"), others: true},
		"an unknown way to count": {sections: declaring("1 each"), plain: true, others: true},
	} {
		r := newReplica(t, Config{Engine: newEngine(t, canister.OptSpeed, sharedCache)})
		r.moveTo(NewestRules)
		wantStatus(t, r.one(Message{Kind: KindInstall, Canister: "app", Module: clockReader(tc.sections)}), StatusReplied)

		for _, method := range []string{"plain", "monotonic", "now", "round", "random", "trap"} {
			want := tc.others
			if method == "plain" {
				want = tc.plain
			}
			if got := must(r.Query(Query{Canister: "app", Method: method})); got.WantsRecentTime != want {
				t.Errorf("%s, %s: WantsRecentTime is %t", name, method, got.WantsRecentTime)
			}
		}
	}
}

func TestForecastsAndHeads(t *testing.T) {
	printed := 0
	r := newReplica(t, Config{Engine: newEngine(t, canister.OptSpeed, sharedCache),
		CanisterLog: func(CanisterID, string) { printed++ }})
	r.moveTo(NewestRules)
	for _, name := range []string{"app", "other"} {
		wantStatus(t, r.one(Message{Kind: KindInstall, Canister: name, Module: clockReader("")}), StatusReplied)
	}

	before := r.Head("app")
	for _, q := range []Query{{Forecast: 1e18, Quiet: true}, {Forecast: -1}} {
		q.Canister, q.Method = "app", "now"
		got := must(r.Query(q))
		if seen := int64(binary.LittleEndian.Uint64(got.Reply)); seen != max(q.Forecast, before.Time) ||
			got.Time != before.Time || got.Index != before.Index || (printed == 0) != q.Quiet {
			t.Errorf("%+v: saw the time %d in %+v, and printed %d lines", q, seen, got, printed)
		}
	}

	for _, tc := range []struct {
		msg     Message
		changes bool
	}{
		{msg: update("other", "write", "")},
		{msg: update("app", "write", ""), changes: true},
		{msg: Message{Kind: KindStop, Canister: "app"}, changes: true},
		{msg: Message{Kind: KindDelete, Canister: "app"}, changes: true},
	} {
		r.one(tc.msg)
		after := r.Head("app")
		if after.Round != before.Round+1 || (after.Canister != before.Canister) != tc.changes {
			t.Errorf("%s of %s: from %+v to %+v", tc.msg.Kind, tc.msg.Canister, before, after)
		}
		before = after
	}
}
