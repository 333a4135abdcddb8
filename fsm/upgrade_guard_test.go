package fsm

import (
	"encoding/hex"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm/invariant"
)

// The bodies of invariants. Each first counts its run, and fails if it sees the count of another.
const (
	isTrue   = `(call $answer (i32.const 1))`
	isFalse  = `(call $answer (i32.const 0))`
	hasError = `(call $reject (i32.const 128) (i32.const 9))`
	panics   = `unreachable`
	loops    = `(loop $ever (br $ever))`
)

// guardedWAT returns a module with the given invariants, which are named a, b and so on. "" leaves one out. Its hooks
// and its update write pages of both memories, and the pre-upgrade hook grows them.
func guardedWAT(bodies ...string) []byte {
	var invariants strings.Builder
	for i, body := range bodies {
		if body != "" {
			fmt.Fprintf(&invariants, `(func (export "canister_query %c") (call $count) %s)`, 'a'+i, body)
		}
	}
	return must(canister.ParseWAT(fmt.Appendf(nil, `(module
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (import "ic0" "msg_reject" (func $reject (param i32 i32)))
  (import "ic0" "stable64_grow" (func $grow (param i64) (result i64)))
  (import "ic0" "stable64_write" (func $write (param i64 i64 i64)))
  (import "ic0" "stable64_read" (func $read (param i64 i64 i64)))
  (memory 1)
  (data (i32.const 128) "one\ntotal")
  (global $runs (mut i32) (i32.const 0))
  (func $bump (param $at i32)
    (i32.store (local.get $at) (i32.add (i32.load (local.get $at)) (i32.const 1)))
    (call $write (i64.extend_i32_u (local.get $at)) (i64.extend_i32_u (local.get $at)) (i64.const 4)))
  (func $count
    (call $read (i64.const 8) (i64.const 4) (i64.const 4))
    (if (i32.or (global.get $runs) (i32.or (i32.load (i32.const 4)) (i32.load (i32.const 8)))) (then unreachable))
    (global.set $runs (i32.const 1))
    (call $bump (i32.const 4))
    (drop (memory.grow (i32.const 1))))
  (func $answer (param i32)
    (i32.store (i32.const 0) (local.get 0)) (call $append (i32.const 0) (i32.const 1)) (call $reply))
  (func (export "canister_init") (drop (call $grow (i64.const 1))) (call $bump (i32.const 20480)))
  (func (export "canister_update add") (call $bump (i32.const 4096)) (call $bump (i32.const 8192)) (call $reply))
  (func (export "canister_pre_upgrade")
    (drop (memory.grow (i32.const 1))) (drop (call $grow (i64.const 1))) (call $bump (i32.const 4096)))
  (func (export "canister_post_upgrade") (call $bump (i32.const 8192)) (call $bump (i32.const 12288)))
  (func (export "canister_composite_query composite") (call $answer (i32.const 0)))
  %s)`, &invariants)))
}

func guarded(module []byte, invariants ...string) Message {
	return Message{Kind: KindUpgrade, Canister: "c", Module: module,
		Extra: &MessageExtra{Guard: &Guard{Invariants: invariants}}}
}

// guardedCluster returns a cluster whose canister "c" has the module, and has run an update.
func guardedCluster(t *testing.T, rules Rules, module []byte) *replica {
	r := clusterUnder(t, rules, "(module)")
	wantStatus(t, r.one(Message{Kind: KindLimits, Canister: "c", Arg: []byte("Fuel=1000000")}), StatusReplied)
	wantStatus(t, r.one(Message{Kind: KindReinstall, Canister: "c", Module: module}), StatusReplied)
	wantStatus(t, r.one(update("c", "add", "")), StatusReplied)
	return r
}

// The texts are part of the state, so they are spelled out.
func TestRules9_InvariantsDecideAnUpgrade(t *testing.T) {
	const (
		undone = "the upgrade would break an invariant, so the old code and state stay\n"
		oneOf2 = "invariants that hold: 1 of 2\n"
	)
	for name, tc := range map[string]struct{ before, after, text string }{
		"holds":           {isTrue, isTrue, "invariants that hold: 2 of 2"},
		"repaired":        {isFalse, isTrue, "invariants that hold: 2 of 2"},
		"broken":          {isTrue, isFalse, undone + "b held before, and afterwards it is false"},
		"new":             {"", hasError, undone + "b is new, and afterwards it failed: one total"},
		"panics":          {isTrue, panics, undone + "b held before, and afterwards it trapped: unreachable"},
		"no reply":        {isTrue, "nop", undone + "b held before, and afterwards it returned without a reply"},
		"false before":    {isFalse, isFalse, oneOf2 + "b was false before, and afterwards it is false"},
		"panicked before": {panics, isFalse, oneOf2 + "b was false before, and afterwards it is false"},
		"endless before":  {loops, isFalse, oneOf2 + "b ran out of fuel before, and afterwards it is false"},
		"endless":         {isTrue, loops, oneOf2 + "b was not checked: it ran out of fuel"},
	} {
		t.Run(name, func(t *testing.T) {
			old, next := guardedWAT(isTrue, tc.before), guardedWAT(isTrue, tc.after, "nop")
			r := guardedCluster(t, Rules9, old)
			wantStatus(t, r.one(Message{Kind: KindStop, Canister: "c"}), StatusReplied)

			msg := inSession(openSession(r), 1, guarded(next, "a", "b"))
			got, status, running := r.one(msg), StatusReplied, next
			if strings.HasPrefix(tc.text, undone) {
				status, running = StatusRefused, old
			}
			if got.Status != status || got.Text != tc.text {
				t.Errorf("got %s %q, want %s %q", got.Status, got.Text, status, tc.text)
			}
			if !reflect.DeepEqual(r.state.canister(1).live.Module().Program.Original, running) {
				t.Error("the other module is running")
			}
			r.wantRetry(msg, got, tc.text)
		})
	}
}

// Apart from its result, a guarded upgrade equals a plain one or none at all, down to the pages that stay in the store.
func TestRules9_AGuardLeavesNoTrace(t *testing.T) {
	for _, memory := range []canister.MemoryPersistence{canister.MemoryKeep, canister.MemoryReplace} {
		for _, after := range []string{isTrue, isFalse} {
			for _, hasSnapshot := range []bool{false, true} {
				t.Run(fmt.Sprint(memory, after == isTrue, hasSnapshot), func(t *testing.T) {
					msg := guarded(guardedWAT(isTrue, after), "a", "b")
					msg.Memory = memory
					plain := msg
					plain.Extra = nil
					if after == isFalse {
						plain.Canister = "absent"
					}

					got, want := traceOf(t, msg, hasSnapshot), traceOf(t, plain, hasSnapshot)
					if got != want {
						t.Errorf("got %s\nwant %s", got, want)
					}
				})
			}
		}
	}
}

// traceOf describes a canister and the store after a message, a further update, and the loading of a snapshot.
func traceOf(t *testing.T, msg Message, hasSnapshot bool) string {
	r := guardedCluster(t, Rules9, guardedWAT(isTrue, isTrue))
	snapshot := ""
	if hasSnapshot {
		snapshot = r.take(1)
		r.one(update("c", "add", ""))
	}

	var trace strings.Builder
	note := func() { fmt.Fprintln(&trace, r.rootOf(1), r.state.canister(1).Version, r.livePages()) }
	r.apply(&Round{Messages: []Message{update("c", "add", ""), msg, update("c", "add", "")}})
	note()
	if hasSnapshot {
		wantStatus(t, r.load(1, snapshot), StatusReplied)
		note()
	}
	r = r.restored(Config{Engine: r.cfg.Engine})
	note()
	return trace.String()
}

func TestRules9_WhatAGuardCannotCheck(t *testing.T) {
	module := guardedWAT(isTrue)
	r := guardedCluster(t, Rules9, module)
	if got := r.one(guarded(module)); got.Text != invariant.None {
		t.Errorf("without invariants: %s %q", got.Status, got.Text)
	}

	const skipped = " was not checked: it is no query, or a composite one"
	got := r.one(guarded(module, "add", "composite"))
	if want := "invariants that hold: 0 of 2\nadd" + skipped + "\ncomposite" + skipped; got.Text != want {
		t.Errorf("got %s %q, want %q", got.Status, got.Text, want)
	}

	// A failed hook keeps its own result.
	trapping := must(canister.ParseWAT([]byte(`(module (func (export "canister_post_upgrade") unreachable))`)))
	if got := r.one(guarded(trapping, "a")); got.Status != StatusTrapped || got.Text != "unreachable" {
		t.Errorf("a trap of the hook: %s %q", got.Status, got.Text)
	}
}

func TestRules9_AGuardNeedsTheRuleSet(t *testing.T) {
	r := guardedCluster(t, Rules8, guardedWAT(isTrue))
	msg := guarded(guardedWAT(isFalse), "a")
	if got := r.one(msg); got.Text != "the message needs rule set 9, the cluster has 8" {
		t.Errorf("under rule set 8: %s %q", got.Status, got.Text)
	}

	// The canister keeps the rules of its installation, which must not matter.
	r.moveTo(Rules9)
	if got := r.one(msg); !invariant.IsRefusal(got.Text) {
		t.Errorf("under rule set 9: %s %q", got.Status, got.Text)
	}
}

func TestGuardEncodingAndValidation(t *testing.T) {
	msg := guarded([]byte("m"), "a", "bc")
	if got := hex.EncodeToString(must(encMode.Marshal(msg.Extra))); got != "a10aa101826161626263" {
		t.Errorf("the guard is encoded as %s", got)
	}
	for _, msg := range []Message{msg, guarded([]byte("m"))} {
		decoded := must(DecodeRound(must((&Round{Messages: []Message{msg}}).Encode())))
		if got := decoded.Messages[0].Extra; !reflect.DeepEqual(got, msg.Extra) {
			t.Errorf("decoded %+v, want %+v", got, msg.Extra)
		}
	}

	reinstall := guarded([]byte("m"))
	reinstall.Kind = KindReinstall
	for want, msg := range map[string]Message{
		"only an upgrade": reinstall,
		"is not UTF-8":    guarded([]byte("m"), "\xff"),
		"at most 4096":    guarded([]byte("m"), make([]string, 4097)...),
	} {
		if err := msg.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
