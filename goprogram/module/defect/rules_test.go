package defect

import (
	"encoding/binary"
	"maps"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

const queueInterface = `type Job = record { name : text; due : opt int64 };
service : (opt Job) -> { pop : () -> (); push : (vec Job) -> (); name : (text) -> () }`

// queueModule returns a module that has only the sections of an ordinary package, and more.
func queueModule(more map[string]string) []byte {
	sections := map[string]string{
		program.PublicSection + program.GoMetadata: "a.org/lib\na.org/q",
		program.PublicSection + "candid:service":   queueInterface,
		metadata.NamesSection:                      `{"methods":{"pop":"Pop"}}`,
		metadata.DeclarationsSection:               "package a.org/q\naccept runtime error: peek // q.go:3\n",
	}
	maps.Copy(sections, more)

	wasm := []byte("\x00asm\x01\x00\x00\x00")
	for name, contents := range sections {
		section := slices.Concat(binary.AppendUvarint(nil, uint64(len(name))), []byte(name+contents))
		wasm = append(binary.AppendUvarint(append(wasm, 0), uint64(len(section))), section...)
	}
	return wasm
}

func TestJudge(t *testing.T) {
	const (
		trapped, printed = "canister trapped: ", "unreachable; standard error: "
		inPop            = ", at q.go:17 in q.(*Q).Pop"
		stack            = "\n\ngoroutine 7 [running]:\na.org/q.(*Q).Pop.func1()\n\ta.org/q/q.go:17 +0x8"
		index            = "panic: runtime error: index out of range [0] with length 0"
		nilPointer       = "panic: runtime error: invalid memory address or nil pointer dereference"
		ofPop            = "runtime error: (*Q).Pop"
	)
	rules := RulesOf(queueModule(nil))

	for _, c := range []struct {
		trap, want        string
		isAccepted, isNil bool
	}{
		{trap: trapped + "panic: the queue is empty" + inPop},
		{trap: trapped + "panic: job 3 had a runtime error: see its log" + inPop},
		{trap: trapped + "panic: the job printed\nfatal error: sync: oops" + inPop},
		{trap: trapped + "panic: " + codec.UnsendableTrap + inPop},
		{trap: trapped + "panic: runtime error: panic called with nil argument" + inPop},
		{trap: trapped + "blocked" + inPop + ": no other message runs until this one ends"},
		{trap: printed + index + " was recovered\npanic: undone" + stack},
		{trap: printed + "fatal error: out of memory" + stack},

		{trap: trapped + index + inPop, want: ofPop},
		{trap: trapped + index + ", at l.go:2 in lib.First" + inPop, want: ofPop},
		{trap: trapped + index + inPop + ", at q.g…", want: ofPop},
		{trap: trapped + index, want: "runtime error: Pop"},
		{trap: trapped + "panic: assignment to entry in nil map" + inPop, want: ofPop},
		{trap: trapped + "panic: interface conversion: interface {} is nil, not int" + inPop, want: ofPop},
		{trap: trapped + "panic: close of closed channel" + inPop, want: ofPop},
		{trap: trapped + "panic: hash of unhashable type: []int" + inPop, want: ofPop},
		{trap: printed + index + stack, want: ofPop},
		{trap: printed + "fatal error: sync: unlock of unlocked mutex" + stack, want: ofPop},
		{trap: trapped + nilPointer + inPop, want: ofPop, isNil: true},
		{trap: trapped + "panic: value method q.Job.Due called using nil *Job pointer" + inPop, want: ofPop, isNil: true},
		{trap: trapped + index + ", at q.go:4 in q.peek" + inPop, want: "runtime error: peek", isAccepted: true},
		{trap: trapped + codec.MarshalTrap + "NaN", want: "result: Pop"},
		{trap: trapped + codec.MarshalTrap + nilPointer + inPop, want: "result: Pop", isNil: true},
		{trap: trapped + codec.MarshalTrap + index + inPop, want: "result: Pop"},
		{trap: trapped + codec.UnsendableTrap + "it is not UTF-8", want: "result: Pop"},
	} {
		got, isDefect := rules.Judge("pop", c.trap)
		if isDefect != (c.want != "") || (isDefect && got.String() != c.want) {
			t.Errorf("%q: got %q, want %q", c.trap, got, c.want)
		}
		if got.IsAccepted != c.isAccepted || got.IsNilDereference != c.isNil {
			t.Errorf("%q: accepted %t, nil %t", c.trap, got.IsAccepted, got.IsNilDereference)
		}
	}

	for _, other := range [][]byte{nil, queueModule(map[string]string{metadata.FSMSection: "{}"})} {
		if _, isDefect := RulesOf(other).Judge("pop", trapped+index+inPop); isDefect {
			t.Error("a module that is no ordinary package has a defect")
		}
	}
}

func TestAServerMayLackItsRaft(t *testing.T) {
	const (
		nilPointer = "canister trapped: panic: runtime error: invalid memory address or nil pointer dereference"
		nilMap     = "canister trapped: panic: assignment to entry in nil map"
	)
	sections := map[string]string{metadata.DeclarationsSection: "package a.org/q\nmay-be-server\n"}
	expect := func(trap string, want bool) {
		t.Helper()
		if _, got := RulesOf(queueModule(sections)).Judge("pop", trap); got != want {
			t.Errorf("%q: got %t", trap, got)
		}
	}
	expect(nilPointer, false)
	expect(nilMap, true)
}

func TestHasNil(t *testing.T) {
	rules := RulesOf(queueModule(nil))
	encoded := func(text string) string {
		message, err := candid.Encode(text, rules.described.Methods["push"].Args)
		if err != nil {
			t.Fatal(err)
		}
		return string(message)
	}

	for _, c := range []struct {
		export, message string
		want            bool
	}{
		{"push", encoded(`(vec {})`), false},
		{"push", encoded(`(vec { record { name = ""; due = opt 0 } })`), false},
		{"push", encoded(`(vec { record { name = ""; due = null } })`), true},
		{"push", `[[{"name":"a","due":0}]]` + codec.TypedReplySuffix, false},
		{"push", `[[{"name":"a","due":null}]]`, true},
		{"push", `[[{"name":"a"}]]`, true},
		{"push", "DIDL\x02", true},
		{"name", `[null]`, false},
		{"", `[null]`, true},
		{"unknown", `[null]`, false},
	} {
		if got := rules.HasNil(c.export, []byte(c.message)); got != c.want {
			t.Errorf("%s %q: got %t", c.export, c.message, got)
		}
	}
}
