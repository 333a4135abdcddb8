package diagnose

import (
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
)

// goMark makes a module pass for a Go program.
const goMark = `(@custom "icp:public lockstep:go" "app")`

// counter is a program whose properties are false once it has counted to three. add counts one, and add_age the
// seconds since the installation. add_id counts the number of the canister, which is 1 in a replay of the calls alone.
// reset clears the count, and an upgrade sets it to three. invariant_empty traps at one, and is false above that.
const counter = `(module
	(import "ic0" "msg_reply" (func $reply))
	(import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
	(import "ic0" "canister_self_copy" (func $self (param i32 i32 i32)))
	(import "ic0" "time" (func $time (result i64)))
	` + goMark + `
	(memory 1)
	(func $add (param i32)
		(i32.store (i32.const 0) (i32.add (i32.load (i32.const 0)) (local.get 0)))
		(call $reply))
	(func (export "canister_update add") (call $add (i32.const 1)))
	(func (export "canister_init") (i64.store (i32.const 24) (call $time)))
	(func (export "canister_update add_age")
		(call $add (i32.wrap_i64 (i64.div_u (i64.sub (call $time) (i64.load (i32.const 24))) (i64.const 1000000000)))))
	(func (export "canister_update add_id")
		(call $self (i32.const 16) (i32.const 7) (i32.const 1))
		(call $add (i32.load8_u (i32.const 16))))
	(func (export "canister_update noise") (call $reply))
	(func (export "canister_update reset") (i32.store (i32.const 0) (i32.const 0)) (call $reply))
	(func (export "canister_post_upgrade") (i32.store (i32.const 0) (i32.const 3)))
	(func (export "canister_query invariant_empty")
		(if (i32.eq (i32.load (i32.const 0)) (i32.const 1)) (then unreachable))
		(i32.store8 (i32.const 8) (i32.eqz (i32.load (i32.const 0))))
		(call $append (i32.const 8) (i32.const 1))
		(call $reply))
	(func (export "canister_query invariant_small") (export "canister_query at_rest_small")
		(i32.store8 (i32.const 8) (i32.lt_u (i32.load (i32.const 0)) (i32.const 3)))
		(call $append (i32.const 8) (i32.const 1))
		(call $reply)))`

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func moduleOf(t *testing.T, text string) workload.Module {
	t.Helper()
	m, err := workload.ParseModule("app", []byte(text))
	must(t, err)
	return m
}

// failedAt describes a run in which a property of the module was found false after a round.
func failedAt(m workload.Module, property string, round uint64) Config {
	judged := history.Event{Kind: history.Judged, Outcome: history.Refused, Text: "app." + property + " is false"}
	v := &check.Violation{Checker: check.Properties, Round: round, Evidence: []history.Event{judged}}
	return Config{Findings: []check.Finding{{Checker: check.Properties, Violation: v}}, Modules: []workload.Module{m}}
}

func install(name string, m workload.Module) fsm.Message {
	return fsm.Message{Kind: fsm.KindInstall, Canister: name, Module: m.Wasm}
}

func update(method string) fsm.Message {
	return fsm.Message{Kind: fsm.KindUpdate, Canister: "app", Method: method, Arg: []byte("DIDL\x00\x00")}
}

// logWith returns a log with a round for each message, a second apart. Like Raft's, it begins with an entry that is no
// round.
func logWith(t *testing.T, messages ...fsm.Message) []raft.Log {
	t.Helper()
	start := time.Date(2030, time.March, 1, 12, 0, 0, 0, time.UTC)
	entries := []raft.Log{{Index: 1, Type: raft.LogNoop}}
	for i, m := range messages {
		round := fsm.Round{Time: start.Add(time.Duration(i) * time.Second).UnixNano(), Messages: []fsm.Message{m}}
		data, err := round.Encode()
		must(t, err)
		entries = append(entries, raft.Log{Index: uint64(i + 2), Type: raft.LogCommand, Data: data})
	}
	return entries
}

// wantStory checks the summary and the steps of a diagnosis, without their times and results.
func wantStory(t *testing.T, d *Diagnosis, want ...string) {
	t.Helper()
	if d == nil {
		t.Fatal("there is no diagnosis")
	}

	got := []string{d.Story.Summary}
	for _, step := range d.Story.Steps {
		got = append(got, strings.TrimSpace(step.Label()+" "+step.Text))
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("got\n%s\nwant\n%s\nnotes: %q", strings.Join(got, "\n"), strings.Join(want, "\n"), d.Story.Notes)
	}
}
