package canister

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// Types of values, as operators names them.
var valueTypes = map[byte]string{'i': "i32", 'l': "i64", 'f': "f32", 'd': "f64", 'v': "v128"}

var valueSizes = map[byte]int{'i': 4, 'l': 8, 'f': 4, 'd': 8, 'v': 16}

// operators are instructions by result and operands. N stands for i32 and i64, F for f32 and f64, with n and g as their letters.
// Those behind a bar may trap, and are generated rarely. A slash stands for a space.
const operators = `
n nn: N.add N.sub N.mul N.and N.or N.xor N.shl N.shr_s N.shr_u N.rotl N.rotr | N.div_s N.div_u N.rem_s N.rem_u
n n: N.clz N.ctz N.popcnt N.extend8_s N.extend16_s
i n: N.eqz
i nn: N.eq N.ne N.lt_s N.lt_u N.gt_s N.gt_u N.le_s N.le_u N.ge_s N.ge_u
g gg: F.add F.sub F.mul F.div F.min F.max F.copysign
g g: F.abs F.neg F.ceil F.floor F.trunc F.nearest F.sqrt
i gg: F.eq F.ne F.lt F.gt F.le F.ge
n g: N.trunc_sat_F_s N.trunc_sat_F_u | N.trunc_F_s N.trunc_F_u
g n: F.convert_N_s F.convert_N_u
i l: i32.wrap_i64
l i: i64.extend_i32_s i64.extend_i32_u
l l: i64.extend32_s
f d: f32.demote_f64
d f: f64.promote_f32
i f: i32.reinterpret_f32
f i: f32.reinterpret_i32
l d: i64.reinterpret_f64
d l: f64.reinterpret_i64
v vv: v128.and v128.or v128.xor v128.andnot i8x16.add i8x16.sub_sat_s i8x16.avgr_u i8x16.swizzle i8x16.narrow_i16x8_u i8x16.lt_s
v vv: i16x8.mul i16x8.q15mulr_sat_s i16x8.max_u i32x4.add i32x4.mul i32x4.dot_i16x8_s i32x4.min_s i32x4.gt_u i64x2.sub i64x2.mul i64x2.lt_s
v vv: f32x4.add f32x4.mul f32x4.div f32x4.min f32x4.pmax f64x2.sub f64x2.div f64x2.max f64x2.pmin f64x2.le
v vv: i64x2.extmul_high_i32x4_u i8x16.shuffle/0/17/2/19/4/21/6/23/8/25/10/27/12/29/14/31 i8x16.shuffle/15/14/13/12/11/10/9/8/7/6/5/4/3/2/1/0
v v: v128.not i8x16.popcnt i8x16.abs i16x8.extadd_pairwise_i8x16_s i32x4.neg i64x2.abs i64x2.extend_low_i32x4_s f32x4.sqrt f32x4.nearest f64x2.neg
v v: i32x4.trunc_sat_f32x4_s i32x4.trunc_sat_f64x2_u_zero f32x4.convert_i32x4_u f64x2.convert_low_i32x4_s f32x4.demote_f64x2_zero f64x2.promote_low_f32x4
v vi: i8x16.shl i8x16.shr_s i16x8.shr_u i32x4.shl i64x2.shr_s i32x4.replace_lane/2
v vvv: v128.bitselect
v i: i8x16.splat i32x4.splat
v l: i64x2.splat
v f: f32x4.splat
v d: f64x2.splat
i v: v128.any_true i8x16.all_true i16x8.bitmask i32x4.extract_lane/3 i8x16.extract_lane_s/15
l v: i64x2.extract_lane/1
f v: f32x4.extract_lane/0
d v: f64x2.extract_lane/1`

// operator is one instruction.
type operator struct{ name, operands string }

var safeOperators, trappingOperators = parseOperators()

func parseOperators() (safe, trapping map[byte][]operator) {
	safe, trapping = map[byte][]operator{}, map[byte][]operator{}
	seen := map[string]bool{}
	for line := range strings.Lines(strings.TrimSpace(operators)) {
		signature, names, _ := strings.Cut(line, ":")
		for _, integer := range "il" {
			for _, float := range "fd" {
				typed := strings.NewReplacer("n", string(integer), "g", string(float)).Replace(signature)
				into := safe
				for name := range strings.FieldsSeq(names) {
					if name == "|" {
						into = trapping
						continue
					}
					name = strings.NewReplacer("N", valueTypes[byte(integer)], "F", valueTypes[byte(float)]).Replace(name)
					if seen[name] {
						continue
					}
					seen[name] = true
					into[typed[0]] = append(into[typed[0]], operator{strings.ReplaceAll(name, "/", " "), typed[2:]})
				}
			}
		}
	}
	return safe, trapping
}

// constants are edge-case values for instructions.
var constants = map[byte][]string{
	'i': {"0", "1", "2", "7", "8", "24", "31", "32", "33", "63", "255", "65535", "-1", "-2", "-128", "0x7fffffff", "0x80000000", "0x12345678"},
	'l': {"0", "1", "3", "8", "31", "32", "63", "64", "65", "0xffffffff", "0x100000000", "-1", "-32768", "0x7fffffffffffffff", "0x8000000000000000", "0x123456789abcdef0"},
	'f': {"0", "-0", "1", "-1.5", "0.5", "2147483648", "-2147483904", "4294967296", "9223372036854775808", "16777217", "0x1p-149", "0x1.fffffep127", "inf", "-inf", "nan", "-nan", "nan:0x200001"},
	'd': {"0", "-0", "1", "-2.5", "0.49999999999999994", "2147483647.5", "-2147483649", "4294967295.9", "18446744073709551616", "-9223372036854775808", "0x1p-1074", "0x1.fffffffffffffp1023", "inf", "-inf", "nan", "-nan", "nan:0x4000000000001"},
	'v': {"i32x4 0 0 0 0", "i32x4 -1 -1 -1 -1", "i8x16 0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 200", "i64x2 0x8000000000000000 0x7fffffffffffffff", "f32x4 nan -0 inf 1.5", "f64x2 -nan 4294967296.5"},
}

const (
	generatedFuncs = 6 // of a module
	generatedPages = 2 // of its memory at the start; it may grow by one
)

// generator writes the functions of a module at random. Each takes a number of every kind, returns an i64, and changes
// memory and globals.
type generator struct {
	*rand.Rand
	strings.Builder
	address string // type of addresses
	funcs   int    // that are there to be called
	flow    bool   // also write the statements of generate_flow_test.go
}

// module returns a module with update methods m0, m1 and so on, which take 32 bytes.
func (g *generator) module() string {
	g.address = []string{"i32", "i64"}[g.IntN(2)]
	index := map[string]string{"i64": "i64"}[g.address]
	fmt.Fprintf(g, `(module (import "ic0" "msg_reply" (func $reply))
  (import "ic0" "msg_reply_data_append" (func $append (param %[1]s %[1]s)))
  (import "ic0" "msg_arg_data_copy" (func $arg (param %[1]s %[1]s %[1]s)))
  (import "ic0" "performance_counter" (func $counter (param i32) (result i64)))
  (memory %[2]s %[3]d %[4]d) (data (%[1]s.const 65500) "at the end of the first page and behind it") (data (%[1]s.const 131064) "\00\00\00\00\00\00\f8\3f")
  (global $i (mut i32) (i32.const 1)) (global $l (mut i64) (i64.const -1)) (global $f (mut f32) (f32.const 1)) (global $d (mut f64) (f64.const nan)) (global $v (mut v128) (v128.const i32x4 1 2 3 4))
`, g.address, index, generatedPages, generatedPages+1)
	for ; g.funcs < generatedFuncs; g.funcs++ {
		fmt.Fprintf(g, "(func $f%d (param $i i32) (param $l i64) (param $f f32) (param $d f64) (result i64) (local $v v128) (local $n i32)\n", g.funcs)
		for range 2 + g.IntN(6) {
			g.statement(2)
		}
		g.expression('l', 5)
		g.WriteString(")\n")
		fmt.Fprintf(g, `(func (export "canister_update m%[2]d") (call $arg (%[1]s.const 0) (%[1]s.const 0) (%[1]s.const 32))
  (i64.store (%[1]s.const 0) (call $f%[2]d (i32.load (%[1]s.const 0)) (i64.load (%[1]s.const 8)) (f32.load (%[1]s.const 16)) (f64.load (%[1]s.const 24))))
  (call $append (%[1]s.const 0) (%[1]s.const 8)) (call $reply))
`, g.address, g.funcs)
	}
	if g.flow {
		g.WriteString(flowDeclarations)
	}
	g.WriteString(")")
	return g.String()
}

func (g *generator) pick(from string) byte { return from[g.IntN(len(from))] }

// statement leaves the stack as it was.
func (g *generator) statement(nesting int) {
	if g.flow && g.IntN(2) == 0 {
		g.control(nesting)
		return
	}
	t := g.pick("illfdv")
	switch n := g.IntN(12); {
	case n < 4:
		g.expression(t, 4)
		fmt.Fprintf(g, "local.set $%c\n", t)
	case n < 5:
		g.expression(t, 4)
		fmt.Fprintf(g, "global.set $%c\n", t)
	case n < 8:
		offset := g.place(valueSizes[t])
		g.expression(t, 3)
		fmt.Fprintf(g, "%s offset=%d\n", g.store(t), offset)
	case n < 9 && nesting > 0:
		g.expression('i', 3)
		g.WriteString("if\n")
		g.statement(nesting - 1)
		g.WriteString("else\n")
		g.statement(nesting - 1)
		g.WriteString("end\n")
	case n < 10 && nesting > 0:
		fmt.Fprintf(g, "i32.const %d local.set $n loop\n", 1+g.IntN(4))
		g.statement(0)
		g.WriteString("local.get $n i32.const 1 i32.sub local.tee $n br_if 0 end\n")
	case n < 11:
		g.bulk()
	default:
		fmt.Fprintf(g, "%s.const %d memory.grow drop\n", g.address, g.IntN(2))
	}
}

// bulk moves up to 300 bytes, which may extend past the end of the memory.
func (g *generator) bulk() {
	to := g.place(300)
	fmt.Fprintf(g, "%s.const %d %s.add ", g.address, to, g.address)
	if g.IntN(2) == 0 {
		g.expression('i', 1)
		fmt.Fprintf(g, "%s.const %d memory.fill\n", g.address, g.IntN(300))
		return
	}
	from := g.place(300)
	fmt.Fprintf(g, "%[1]s.const %[2]d %[1]s.add %[1]s.const %[3]d memory.copy\n", g.address, from, g.IntN(300))
}

// rotation pushes an expression that a compiler may treat as a rotation: two combined shifts, mostly by constants.
func (g *generator) rotation(t byte, depth int) {
	typ, width := valueTypes[t], 8*valueSizes[t]
	left := []int{0, 1, 8, width - 1, width, g.IntN(width)}[g.IntN(6)]
	right := []int{width - left, g.IntN(width + 1)}[g.IntN(2)]
	g.expression(t, depth-1)
	fmt.Fprintf(g, "%[1]s.const %[2]d %[1]s.shl\n", typ, left)
	g.expression(t, depth-1)
	fmt.Fprintf(g, "%[1]s.const %[2]d %[1]s.shr_u %[1]s.%[3]s\n", typ, right, []string{"or", "xor", "add"}[g.IntN(3)])
}

func (g *generator) store(t byte) string {
	switch t {
	case 'i':
		return []string{"i32.store", "i32.store8", "i32.store16"}[g.IntN(3)]
	case 'l':
		return []string{"i64.store", "i64.store8", "i64.store16", "i64.store32"}[g.IntN(4)]
	}
	return valueTypes[t] + ".store"
}

func (g *generator) load(t byte) string {
	switch t {
	case 'i':
		return []string{"i32.load", "i32.load8_s", "i32.load8_u", "i32.load16_s", "i32.load16_u"}[g.IntN(5)]
	case 'l':
		return []string{"i64.load", "i64.load8_s", "i64.load16_u", "i64.load32_s", "i64.load32_u"}[g.IntN(5)]
	case 'v':
		return []string{"v128.load", "v128.load64_splat", "v128.load32_zero", "v128.load16x4_s"}[g.IntN(4)]
	}
	return valueTypes[t] + ".load"
}

// place pushes an address and returns the offset to use with it. Most addresses are within the memory, many at its end.
func (g *generator) place(size int) int {
	if g.IntN(3) == 0 { // anywhere in the first page
		g.expression('i', 1)
		fmt.Fprintf(g, "i32.const 0xffff i32.and %s\n", map[string]string{"i64": "i64.extend_i32_u"}[g.address])
		return g.IntN(65536 - 64)
	}
	const end = 65536 * generatedPages
	at := end - size // the last bytes
	switch g.IntN(24) {
	case 0: // one or more of them lie behind the end, unless the memory has grown
		at += 1 + g.IntN(8)
	case 1, 2, 3, 4, 5, 6, 7, 8:
		at -= 65536 - g.IntN(size) // across two pages
	}
	offset := []int{0, 1, 16, 4096, at}[g.IntN(5)]
	fmt.Fprintf(g, "%s.const %d\n", g.address, at-offset)
	return offset
}

// expression pushes a value.
func (g *generator) expression(t byte, depth int) {
	n := g.IntN(16)
	switch {
	case depth == 0 && n < 8, n == 0:
		fmt.Fprintf(g, "%s.const %s\n", valueTypes[t], constants[t][g.IntN(len(constants[t]))])
	case depth == 0 && n < 15, n == 1:
		fmt.Fprintf(g, "local.get $%c\n", t)
	case depth == 0:
		fmt.Fprintf(g, "global.get $%c\n", t)
	case n < 4:
		offset := g.place(valueSizes[t])
		fmt.Fprintf(g, "%s offset=%d\n", g.load(t), offset)
	case n == 4:
		g.expression(t, depth-1)
		g.expression(t, depth-1)
		g.expression('i', depth-1)
		fmt.Fprintf(g, "select (result %s)\n", valueTypes[t])
	case n == 5:
		g.expression(t, depth-1)
		fmt.Fprintf(g, "local.tee $%c\n", t)
	case n == 6 && (t == 'i' || t == 'l'):
		g.rotation(t, depth)
	case n == 7 && t == 'l' && g.funcs > 0:
		for _, p := range []byte("ilfd") {
			g.expression(p, 1)
		}
		fmt.Fprintf(g, "call $f%d\n", g.IntN(g.funcs))
	default:
		from := safeOperators[t]
		if more := trappingOperators[t]; more != nil && g.IntN(24) == 0 {
			from = more
		}
		op := from[g.IntN(len(from))]
		for i := range len(op.operands) {
			g.expression(op.operands[i], depth-1)
		}
		fmt.Fprintf(g, "%s\n", op.name)
	}
}
