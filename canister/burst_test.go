package canister

import (
	"testing"
)

// In burstWAT, add adds its first parameter to a counter and replies with the sum. It grows the memory each time, and
// traps for 0.
const burstWAT = `(module
	(import "ic0" "msg_reply" (func $reply))
	(import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
	(memory 1)
	(global $calls (mut i32) (i32.const 0))
	(func $answer (call $append (i32.const 0) (i32.const 1)) (call $reply))
	(func (export "add") (param i64 i64)
		(drop (memory.grow (i32.const 1)))
		(global.set $calls (i32.add (global.get $calls) (i32.const 1)))
		(i64.store8 (i32.const 0) (i64.add (i64.load8_u (i32.const 0)) (local.get 0)))
		(if (i64.eqz (local.get 0)) (then unreachable))
		(call $answer))
	(func (export "narrow") (param i32 i32))
	(func (export "canister_update touch") (call $answer)))`

func TestBurstIsUndone(t *testing.T) {
	r := install(t, plainSetup(), wat(t, burstWAT))
	before := r.root()
	for range 2 {
		b, err := r.BeginBurst("add")
		if b == nil {
			t.Fatalf("no burst: %v", err)
		}
		for _, c := range []struct {
			word   uint64
			status Status
			reply  string
		}{{word: 2, status: Replied, reply: "\x02"}, {word: 3, status: Replied, reply: "\x05"}, {status: Trapped}} {
			out, err := b.Call(r.env(), c.word, nil)
			if err != nil || out.Status != c.status || string(out.Reply) != c.reply {
				t.Fatalf("add(%d): %v, %v; want %v with %q", c.word, out, err, c.status, c.reply)
			}
		}
		if err := b.End(nil); err != nil {
			t.Fatal(err)
		}
	}

	// An update commits whatever the bursts have left in the instance.
	if out := r.update("touch", ""); string(out.Reply) != "\x00" || r.root() != before {
		t.Errorf("after the bursts, an update replies %v, and the root is equal: %t", out, r.root() == before)
	}
}

func TestBurstsAndMessagesReachDifferentFunctions(t *testing.T) {
	r := install(t, plainSetup(), wat(t, burstWAT))
	for _, export := range []string{"missing", "narrow", "canister_update touch"} {
		if b, err := r.BeginBurst(export); b != nil || err != nil {
			t.Fatalf("BeginBurst(%q) = %v, %v; want neither a burst nor an error", export, b, err)
		}
	}
	if out := r.update("add", ""); out.Status != MethodNotFound {
		t.Errorf("a message to the burst's function: %v", out)
	}
}
