package workload

import (
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// limitModule refuses an argument of one byte if that and the method's index together exceed a limit: the byte of the
// install argument plus the number of variables. It traps without either byte.
const limitModule = `(module
	(import "ic0" "msg_arg_data_copy" (func $copy (param i32 i32 i32)))
	(import "ic0" "env_var_count" (func $variables (result i32)))
	(import "ic0" "msg_reject" (func $reject (param i32 i32)))
	(import "ic0" "msg_reply" (func $reply))
	(memory 1)
	(func (export "canister_init") (call $copy (i32.const 8) (i32.const 0) (i32.const 1)))
	(func (export "canister_query ` + metadata.InspectExport + `")
		(call $copy (i32.const 0) (i32.const 0) (i32.const 4))
		(if (i32.gt_u (i32.add (i32.load8_u (i32.const 0)) (i32.load8_u (i32.const 3)))
				(i32.add (i32.load8_u (i32.const 8)) (call $variables)))
			(then (call $reject (i32.const 0) (i32.const 0)))
			(else (call $reply)))))`

func limitChecker(t *testing.T) *argChecker {
	wasm, err := canister.ParseWAT([]byte(limitModule))
	if err != nil {
		t.Fatal(err)
	}
	return newArgChecker(wasm)
}

// One argChecker answers all, since no verdict may depend on earlier questions.
func TestVerdicts(t *testing.T) {
	checker := limitChecker(t)
	five, six := []byte{5}, []byte{6}
	for _, c := range []struct {
		name   string
		setup  argCheckSetup
		method int
		arg    []byte
		want   argVerdict
	}{
		{name: "the constructor fails", arg: five, want: argUnknown},
		{name: "the query traps", setup: argCheckSetup{Arg: five}, want: argUnknown},
		{name: "at the limit", setup: argCheckSetup{Arg: five}, arg: five, want: argAccepted},
		{name: "another method", setup: argCheckSetup{Arg: five}, method: 1, arg: five, want: argRefused},
		{name: "another limit", setup: argCheckSetup{Arg: six}, arg: six, want: argAccepted},
		{name: "above the limit", setup: argCheckSetup{Arg: five}, arg: six, want: argRefused},
		{name: "a variable", setup: argCheckSetup{Arg: five, Variables: []fsm.Variable{{Name: "A"}}}, arg: six, want: argAccepted},
	} {
		if got := checker.Check(c.setup, c.method, c.arg); got != c.want {
			t.Errorf("%s: got verdict %d, want %d", c.name, got, c.want)
		}
	}
}

func TestVerdictsAreRememberedUpToABound(t *testing.T) {
	c, setup := limitChecker(t), argCheckSetup{Arg: []byte{5}}
	c.Check(setup, 0, []byte{1})
	c.remembered = maxRememberedVerdicts
	c.Check(setup, 0, []byte{2})

	c.explorer = nil
	if c.Check(setup, 0, []byte{1}) != argAccepted || c.Check(setup, 0, []byte{2}) != argUnknown {
		t.Errorf("got %v, want only the first verdict", c.verdicts)
	}
}
