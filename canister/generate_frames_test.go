package canister

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// frameGenerator writes a recursive function with a large native frame. Most of its values are live across the
// recursive call only because an optimiser moves their uses behind it: the operand stack stays shallow.
type frameGenerator struct {
	*rand.Rand
	typ    string // of all values
	add    string // an instruction that combines two values
	params int
}

// generateFrames returns a module whose update method "recurse" takes a depth as 4 bytes, and replies with 16 bytes.
func generateFrames(r *rand.Rand) string {
	g := frameGenerator{Rand: r, params: 1 + r.IntN(2)*r.IntN(40)}
	kind := [][2]string{{"i32", "i32.add"}, {"i64", "i64.sub"}, {"f32", "f32.add"}, {"f64", "f64.max"},
		{"f64", "f64.sub"}, {"v128", "i64x2.add"}, {"v128", "f32x4.add"}}[r.IntN(7)]
	g.typ, g.add = kind[0], kind[1]
	results := 1 + r.IntN(2)*r.IntN(30)
	var body strings.Builder
	for range 1 + r.IntN(3) {
		body.WriteString(g.liveValues(results))
	}
	return strings.NewReplacer("TYPE", g.typ, "ADD", g.add, "BODY", body.String(), "RECURSE", g.recursion(),
		"PARAMS", strings.Repeat(" "+g.typ, g.params), "RESULTS", strings.Repeat(" "+g.typ, results),
		"LOADS", strings.Repeat(g.load(), results), "ARGS", strings.Repeat(g.load(), g.params),
	).Replace(`(module ` + imports() + `(memory 1) (data (i32.const 16) "values of every type, at any offset")
	  (global $depth (mut i32) (i32.const 0))
	  (type $r (func (param PARAMS) (result TYPE))) (table funcref (elem $r))
	  (func $values (result RESULTS) LOADS)
	  (func $tail (param TYPE) (result TYPE) ARGS return_call $r)
	  (func $r (type $r) (local $sum TYPE)
	    (if (i32.eqz (global.get $depth)) (then (return (local.get 0))))
	    (global.set $depth (i32.sub (global.get $depth) (i32.const 1)))
	    local.get 0 BODY RECURSE ADD)
	  (func (export "canister_update recurse")
	    (call $msg_arg_data_copy (i32.const 0) (i32.const 0) (i32.const 4)) (global.set $depth (i32.load (i32.const 0)))
	    i32.const 0 ARGS call $r TYPE.store
	    (call $msg_reply_data_append (i32.const 0) (i32.const 16)) (call $msg_reply)))`)
}

func (g frameGenerator) load() string {
	return fmt.Sprintf("i32.const %d %s.load ", 16+g.IntN(16), g.typ)
}

// liveValues combines many values with the one on the operand stack. results is the number of results of $values.
func (g frameGenerator) liveValues(results int) string {
	n := 100 + g.IntN(400)
	switch g.IntN(6) {
	case 0: // loads, which cannot move across a call
		return strings.Repeat(g.load()+g.add+" ", n)
	case 1: // two values for each instruction that uses them
		return strings.Repeat(fmt.Sprintf("call $values %s global.get $depth select (result %s) ",
			strings.Repeat(g.add+" ", results-1), g.typ), 1+n/results)
	case 2: // values of the parameters, and a host call
		return strings.Repeat(fmt.Sprintf("local.get %d %s local.tee $sum local.get $sum %[2]s ", g.IntN(g.params), g.add),
			n/8) + "call $msg_arg_data_size drop "
	}
	return strings.Repeat("call $values "+strings.Repeat(g.add+" ", results), 1+n/results)
}

// recursion calls $r directly, through the table, or through a tail call that needs more room for arguments.
func (g frameGenerator) recursion() string {
	args := strings.Repeat("local.get 0 ", g.params)
	return []string{args + "call $r", args + "i32.const 0 call_indirect (type $r)", "local.get 0 call $tail"}[g.IntN(3)]
}
