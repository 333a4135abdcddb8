package workload

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// percentModule returns a module whose method set takes a number with an unmarshaler. refuses is an expression of the
// number $n, or "" for a module that cannot be asked.
func percentModule(t *testing.T, refuses string) *Module {
	table := `{"shapes":[{"kind":"custom"}],"methods":{"set":{"params":[0]}}}`
	text := goMarker + fmt.Sprintf(`(@custom %q %q)`, clientjson.Section, table)
	if refuses != "" {
		text += fmt.Sprintf(`(import "ic0" "msg_arg_data_size" (func $size (result i32)))
			(import "ic0" "msg_arg_data_copy" (func $copy (param i32 i32 i32)))
			(import "ic0" "msg_reject" (func $reject (param i32 i32)))
			(import "ic0" "msg_reply" (func $reply))
			(memory 1)
			(func (export "canister_query %s") (local $n i32)
				(call $copy (i32.const 0) (i32.const 0) (i32.const 2))
				(if (i32.ne (i32.load16_u (i32.const 0)) (i32.const 1)) (then unreachable)) ;; the index of set
				(call $copy (i32.const 0) (i32.sub (call $size) (i32.const 1)) (i32.const 1))
				(local.set $n (i32.load8_u (i32.const 0)))
				(if %s (then (call $reject (i32.const 0) (i32.const 0))) (else (call $reply))))`,
			metadata.InspectExport, refuses)
	}
	return &moduleWith(t, text, "nat8", "set", "add", "take")[0]
}

func TestGeneratedCallsHaveOnlyAcceptedValues(t *testing.T) {
	// The second unmarshaler is faulty, so its numbers above 100 must still reach the method.
	// Its module also gets an interface of the user's, which must not change the answers.
	for _, limit := range []byte{100, 200} {
		m := percentModule(t, fmt.Sprintf("(i32.gt_u (local.get $n) (i32.const %d))", limit))
		if limit == 200 {
			partial, err := candid.Parse("service : { set : (nat8) -> () }")
			if err != nil {
				t.Fatal(err)
			}
			m.Describe(partial)
		}

		random := rand.New(rand.NewPCG(1, 1))
		var largest byte
		for range generatedMessages {
			if arg := m.generatedArg("set", random); !codec.IsJSON(arg) {
				largest = max(largest, arg[len(arg)-1])
			}
		}
		if largest > limit || largest <= limit/2 {
			t.Errorf("the largest number is %d, and the unmarshaler accepts up to %d", largest, limit)
		}
	}
}

func TestCallsWithoutAnAcceptedValueAreInJSON(t *testing.T) {
	for name, refuses := range map[string]string{
		"all are refused":        "(i32.const 1)",
		"the query traps":        "(unreachable)",
		"the query does not end": "(loop (result i32) (br 0))",
		"there is no query":      "",
	} {
		arg := percentModule(t, refuses).generatedArg("set", rand.New(rand.NewPCG(1, 1)))
		if !codec.WantsTypedReply(arg) {
			t.Errorf("%s: got %q, want JSON", name, arg)
		}
	}
}

func TestCallsAfterAnUnknownConstructionAreInJSON(t *testing.T) {
	m := percentModule(t, "(i32.const 0)")
	m.Installed = true
	m.Interface.Init = m.Interface.Methods["set"].Args
	if arg := m.generatedArg("set", rand.New(rand.NewPCG(1, 1))); !codec.IsJSON(arg) {
		t.Errorf("got %q, want JSON", arg)
	}
}

func TestClientsShareTheirCheckedArguments(t *testing.T) {
	m := percentModule(t, "(i32.const 0)")
	set := m.Interface.Methods["set"]
	set.Args = slices.Repeat(set.Args, 8) // so that few arguments are equal by chance

	distinct := map[string]bool{}
	for client := range 2 * checkedArgs {
		p := probe{random: rand.New(rand.NewPCG(1, uint64(client))), seed: 1}
		distinct[string(p.typedArgument(m, "set"))] = true
	}
	if n := len(distinct); n < checkedArgs/2 || n > checkedArgs {
		t.Errorf("got %d distinct arguments, want most of %d", n, checkedArgs)
	}
}
