package canister

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
)

// referenceCases returns the quick cases if seeds is 0, and otherwise all cases with so many generated modules.
func referenceCases(seeds int) []referenceCase {
	cases := []referenceCase{{"every-limit", everyFuelLimit}}
	for _, address := range []string{"i32", "i64"} {
		for _, pages := range []uint64{0, 1, 65536} {
			name := fmt.Sprintf("offsets-%s-%d", address, pages)
			cases = append(cases, referenceCase{name, func(x *transcript) { largeOffsets(x, address, pages) }})
		}
	}
	for _, m := range largeModules {
		if seeds > 0 || !m.slow {
			cases = append(cases, referenceCase{m.name, m.run})
		}
	}
	if seeds == 0 {
		seeds = 30
	}
	for seed := range uint64(seeds) {
		cases = append(cases, referenceCase{fmt.Sprint("seed-", seed), func(x *transcript) { generatedCase(x, seed) }})
	}
	return cases
}

// generatedCase runs a generated module with ample and scarce fuel, and validates corrupted copies of it.
func generatedCase(x *transcript, seed uint64) {
	r := rand.New(rand.NewPCG(seed, 44))
	wasm := wat(x.t, (&generator{Rand: r, flow: true}).module())
	x.config.Rules, x.config.Limits.StackUnits = Rules(1+r.IntN(2)), 2048
	for _, x.config.Limits.Fuel = range []uint64{100_000, 50 + r.Uint64N(600)} {
		x.run(wasm, generateArgument(r), generateArgument(r), generateArgument(r))
	}
	for range 30 {
		corrupt := bytes.Clone(wasm)
		corrupt[r.IntN(1+r.IntN(len(wasm)))] = byte(r.IntN(1 + r.IntN(256)))
		x.valid(corrupt)
	}
	x.run(wat(x.t, generateTables(r)), "")
}

// generateTables returns a module with element segments of every form, which may overlap or exceed their tables. Its
// methods call each entry.
func generateTables(r *rand.Rand) string {
	index := []string{"i32", "i64"}[r.IntN(2)]
	text := fmt.Sprintf(`(module (table %s 8 funcref) (table 8 funcref) (table 8 externref)
	  (func $a) (func $b call $a) (func $c call $b)`, index)
	for range 1 + r.IntN(5) {
		at, n := r.IntN(6)+r.IntN(16)/15*4, r.IntN(4)
		mode := []string{"", "declare", fmt.Sprintf("(%s.const %d)", index, at),
			fmt.Sprintf("(offset %[1]s.const -1 %[1]s.const %d %[1]s.add)", index, at+1),
			fmt.Sprintf("(table 1) (i32.const %d)", at)}[r.IntN(5)]
		form := [][]string{{"func", "$a", "$b", "$c"},
			{"funcref", "(ref.func $a)", "(ref.func $b)", "(ref.null func)"}}[r.IntN(2)]
		if r.IntN(8) == 0 {
			mode, form = fmt.Sprintf("(table 2) (i32.const %d)", at), []string{"externref", "(ref.null extern)"}
		}
		text += "(elem " + mode + " " + form[0]
		for range n {
			text += " " + form[1+r.IntN(len(form)-1)]
		}
		text += ")"
	}
	if strings.Count(text, "$b") > 2 { // a segment declares it
		text += "(func ref.func $b drop)"
	}
	for i := range 9 {
		text += fmt.Sprintf(`(func (export "canister_update a%d") %s.const %[1]d call_indirect 0)
		  (func (export "canister_update b%[1]d") i32.const %[1]d call_indirect 1)`, i, index)
	}
	return text + ")"
}

// everyFuelLimit ends one method at each unit of its fuel.
func everyFuelLimit(x *transcript) {
	wasm := wat(x.t, `(module (import "ic0" "msg_reply" (func $reply)) (memory 1) (func $leaf)
	  (func (export "canister_update m") (local $n i32)
	    (loop (call $leaf) (br_if 0 (i32.lt_u (local.tee $n (i32.add (local.get $n) (i32.const 1))) (i32.const 3))))
	    (memory.fill (i32.const 0) (i32.const 1) (i32.const 256)) (call $reply))
	  (func (export "canister_update overdraw") (drop (i32.load (i32.const 0))))
	  (func (export "canister_update trap") (drop (i32.load (i32.const 0))) unreachable))`)
	for fuel := range uint64(300) {
		x.config.Limits.Fuel = fuel + 1
		x.run(wasm, "")
	}
}

// accesses are all loads and stores, by their size in bytes.
var accesses = []string{
	1: `i32.load8_s i32.load8_u i64.load8_s i64.load8_u i32.store8 i64.store8
		v128.load8_splat v128.load8_lane v128.store8_lane`,
	2: `i32.load16_s i32.load16_u i64.load16_s i64.load16_u i32.store16 i64.store16
		v128.load16_splat v128.load16_lane v128.store16_lane`,
	4: `i32.load f32.load i64.load32_s i64.load32_u i32.store f32.store i64.store32
		v128.load32_splat v128.load32_zero v128.load32_lane v128.store32_lane`,
	8: `i64.load f64.load i64.store f64.store v128.load8x8_s v128.load8x8_u v128.load16x4_s v128.load16x4_u
		v128.load32x2_s v128.load32x2_u v128.load64_splat v128.load64_zero v128.load64_lane v128.store64_lane`,
	16: `v128.load v128.store`,
}

// largeOffsets runs every access with offsets around the memory's maximum, 4 GiB and 2^64.
func largeOffsets(x *transcript, address string, pages uint64) {
	var text strings.Builder
	fmt.Fprintf(&text, `(module (import "ic0" "msg_arg_data_size" (func $size (result %s))) (memory %[1]s 0 %d)`,
		address, pages)
	for size, names := range accesses {
		last := max(pages<<16, 16) - uint64(size)
		offsets := []uint64{last, min(last+1, math.MaxUint32)}
		if address == "i64" {
			offsets = append(offsets, 1<<32, math.MaxUint64)
		}
		for name := range strings.FieldsSeq(names) {
			typ, _, _ := strings.Cut(name, ".")
			var value, lane string
			if strings.HasSuffix(name, "lane") {
				lane = "0"
			}
			if lane != "" || strings.Contains(name, "store") {
				value = "local.get 0"
			}
			for i, offset := range offsets {
				fmt.Fprintf(&text, `(func (export "canister_update %s %d") (local %s) call $size %s %[1]s offset=%[5]d %s return)`,
					name, i, typ, value, offset, lane)
			}
		}
	}
	x.config.Limits.MemoryBytes = 4 << 30
	x.run(wat(x.t, text.String()+")"), "", "1")
}

// largeModule is a module at one of the size limits: head, count times item, and tail. It defines the function $f.
// In item, # stands for the item's number.
type largeModule struct {
	name             string
	count            int
	head, item, tail string
	slow             bool
}

const (
	recursiveBody = `) (if (local.get 0) (then (call $g (i32.const 0)) (loop (drop (i32.load (i32.const -1)))))))
	  (func $f (call $g (i32.const 1)))`
	largeTable = "(func $g) (func $f (call_indirect (i32.const 99999))) (table 1000000 funcref)"
)

var largeModules = []largeModule{
	{"locals-49999", 49_998, "(func $g (param i32) (local", " i32", recursiveBody, false},
	{"locals-50000", 49_999, "(func $g (param i32) (local", " i32", recursiveBody, false},
	{"locals-50001", 50_000, "(func $g (param i32) (local", " i32", recursiveBody, false},
	{"globals", 1000, "(func $f)", "(global (mut i32) (i32.const #))", "", false},
	{"types", 10_000, "", "(type (func))", "(func $f)", false},
	{"exports", 19_999, "(func $f)", `(export "#" (func $f))`, "", false},
	{"results", 1000, "(func $f call $g return) (func $g (result", " i32", ") unreachable)", true},
	{"functions", 49_998, "(func $f)", "(func)", "", true},
	{"dead-code", 499_000, "(func $f", " unreachable", ")", true},
	{"dead-loads", 440_000, "(func $f i32.const 0", " i32.load offset=65536", " drop)", true},
	{"dead-loads-too-long", 499_000, "(func $f i32.const 0", " i32.load offset=65536", " drop)", true},
	{"calls", 20_000, "(func $g) (func $f", " call $g", ")", true},
	{"loops", 6000, "(func $f", " loop end", ")", true},
	{"copies", 10_000, "(func $f", "(memory.copy (i32.const #) (i32.const 9) (i32.const 64))", ")", true},
	{"data-segments", 100_000, "(func $f)", `(data "#")`, "", true},
	{"elements", 1_000_000, largeTable + "(elem (i32.const 0) func", " $g", ")", true},
	{"elements-outside", 100_000, largeTable + "(elem (i32.const 900001) func", " $g", ")", false},
	{"elements-passive", 100_000, largeTable + "(elem func", " $g", ")", false},
	{"elements-expressions", 50_000, largeTable + "(elem (i32.const 0) funcref",
		"(ref.null func) (ref.func $g)", ")", false},
	{"elements-alternating", 100_000, largeTable + "(elem (i32.const 0) funcref",
		"(ref.null func) (ref.func $g)", ")", true},
	{"elements-segments", 100_000, largeTable, "(elem (offset i32.const # i32.const 1 i32.mul) func $g)", "", true},
}

func (m largeModule) run(x *transcript) {
	var text strings.Builder
	text.WriteString(`(module (memory 1 1) (func (export "canister_update m") call $f)` + m.head)
	for i := range m.count {
		text.WriteString(strings.ReplaceAll(m.item, "#", fmt.Sprint(i)))
	}
	x.run(wat(x.t, text.String()+m.tail+")"), "")
}
