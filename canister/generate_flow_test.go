package canister

import (
	"fmt"
	"strings"
)

// flowDeclarations are used by the statements below. The table ends with a function of another type and a null.
const flowDeclarations = `
(type $t (func (param i32 i64 f32 f64) (result i64)))
(table 5 funcref) (elem (i32.const 0) $leaf $leaf $f0 $pair)
(data $passive "0123456789")
(func $leaf (type $t) (br_if 0 (local.get 1) (local.get 0)) (i64.const 7) (local.get 1) i64.rem_u i64.add)
(func $pair (param i32) (result i32 i64)
  (block (result i32 i64) (br_table 0 1 (local.get 0) (i64.const 1) (local.get 0))) i64.clz return)`

// Statements that decide where fuel is counted. S stands for a statement, C for a condition, L for an i64, ARGS for
// the arguments of $t, SLOT for a table index and ADDRESS for the address 0.
var (
	nestingStatements = []string{
		"block S C br_if 0 S end",
		"block S br 0 S end",
		"block br 0 loop S end S end",
		"block block block C br_table 0 1 2 end S end S end",
		"C if S end",
		"C if S br 0 else S end",
		"C if else S end",
		"loop S end",
		"loop S global.get $i i32.const 1 i32.add global.set $i global.get $i i32.const 3 i32.and br_if 0 end",
		"L loop (param i64) (result i64) S i64.const 9 i64.shr_u local.tee $l local.get $l i32.wrap_i64 br_if 0 end drop",
		"L C if (param i64) (result i64) S i64.clz end drop",
		"C if L return S end",
		"C if C if unreachable S end end",
		"C if ARGS return_call $leaf S end",
		"C if ARGS SLOT return_call_indirect (type $t) S end",
	}
	flatStatements = []string{
		"nop i32.const 0 drop",
		"i32.const 0 call $counter global.get $l i64.add global.set $l",
		"C call $pair local.set $l local.set $i",
		"ARGS SLOT call_indirect (type $t) local.set $l",
		"SLOT table.get 0 ref.is_null table.size 0 i32.add local.set $i",
		"ADDRESS SLOT i32.const 7 memory.init $passive data.drop $passive",
		"C if C if C if loop br 0 end end end end",
		"C if C if C if ADDRESS i32.load offset=196605 drop end end end",
		"memory.size drop",
	}
)

// control writes a statement with control flow or a call.
func (g *generator) control(nesting int) {
	from := flatStatements
	if nesting > 0 && g.IntN(4) > 0 {
		from = nestingStatements
	}
	for word := range strings.FieldsSeq(from[g.IntN(len(from))]) {
		switch word {
		case "S":
			g.statement(nesting - 1)
		case "C":
			g.expression('i', 1)
			fmt.Fprintf(g, "i32.const %d i32.and\n", 1+g.IntN(3))
		case "L":
			g.expression('l', 2)
		case "ARGS":
			for _, t := range []byte("ilfd") {
				g.expression(t, 1)
			}
		case "SLOT":
			fmt.Fprintf(g, "i32.const %d\n", g.IntN(1+g.IntN(6)))
		case "ADDRESS":
			fmt.Fprintf(g, "%s.const 0\n", g.address)
		default:
			g.WriteString(word + " ")
		}
	}
}
