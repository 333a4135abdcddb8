package spec_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/bytecodealliance/wasmtime-go/v48"
)

// wideCases are expressions of type i64 over a 64-bit memory of one page that may grow to three. Its last bytes are 1 to 8, and $p is a
// passive segment "passive". The specification's suites have none for such memories yet. trap is the suite's text for one.
var wideCases = []struct {
	code string
	want int64
	trap string
}{
	{code: `(i64.load (i64.const 65528))`, want: 0x0807060504030201},
	{code: `(i64.load offset=65528 (i64.const 0))`, want: 0x0807060504030201},
	{code: `(i64.load8_s offset=65535 (i64.const 0))`, want: 8},
	{code: `(i64.load (i64.const 65529))`, trap: "out of bounds memory access"},
	{code: `(i64.load offset=1 (i64.const 65528))`, trap: "out of bounds memory access"},
	{code: `(i64.load8_u (i64.const 0x100000000))`, trap: "out of bounds memory access"},                 // 0 in 32 bits
	{code: `(i64.load8_u offset=0x100000000 (i64.const 0))`, trap: "out of bounds memory access"},        // 0 in 32 bits
	{code: `(i64.load8_u offset=16 (i64.const -8))`, trap: "out of bounds memory access"},                // 8 in 64 bits
	{code: `(i64.load8_u offset=0xffffffffffffffff (i64.const 1))`, trap: "out of bounds memory access"}, // 0 in 64 bits
	{code: `(i64.store (i64.const 65528) (i64.const -2)) (i64.load (i64.const 65528)) (i64.store (i64.const 65528) (i64.const 0x0807060504030201))`, want: -2},
	{code: `(i64.store32 (i64.const 65533) (i64.const 0)) (i64.const 0)`, trap: "out of bounds memory access"},
	{code: `(i64.reinterpret_f64 (f64.copysign (f64.load (i64.const 65528)) (f64.const -1)))`, want: -0x77f8f9fafbfcfdff},
	{code: `(i64.extend_i32_u (i32.reinterpret_f32 (f32.copysign (f32.convert_i32_s (i32.const 3)) (f32.load offset=4 (i64.const 65528)))))`, want: 0x40400000},
	{code: `(i64x2.extract_lane 1 (v128.load (i64.const 65520)))`, want: 0x0807060504030201},
	{code: `(i64x2.extract_lane 1 (v128.load (i64.const 65521)))`, trap: "out of bounds memory access"},
	{code: `(memory.size)`, want: 1},
	{code: `(memory.grow (i64.const 0x100000000))`, want: -1}, // 0 in 32 bits
	{code: `(memory.grow (i64.const -1))`, want: -1},
	{code: `(memory.fill (i64.const 100) (i32.const 7) (i64.const 3)) (i64.load (i64.const 99))`, want: 0x07070700},
	{code: `(memory.fill (i64.const 65536) (i32.const 7) (i64.const 0)) (i64.const 5)`, want: 5},
	{code: `(memory.fill (i64.const 65537) (i32.const 7) (i64.const 0)) (i64.const 5)`, trap: "out of bounds memory access"},
	{code: `(memory.fill (i64.const 0) (i32.const 7) (i64.const 0x100000000)) (i64.const 5)`, trap: "out of bounds memory access"},
	{code: `(memory.fill (i64.const 1) (i32.const 7) (i64.const -1)) (i64.const 5)`, trap: "out of bounds memory access"},
	{code: `(memory.copy (i64.const 200) (i64.const 65528) (i64.const 8)) (i64.load (i64.const 200))`, want: 0x0807060504030201},
	{code: `(memory.copy (i64.const 0) (i64.const 65529) (i64.const 8)) (i64.const 5)`, trap: "out of bounds memory access"},
	{code: `(memory.copy (i64.const 0) (i64.const 0x100000000) (i64.const 1)) (i64.const 5)`, trap: "out of bounds memory access"},
	{code: `(memory.init $p (i64.const 300) (i32.const 0) (i32.const 7)) (i64.load (i64.const 300))`, want: 0x0065766973736170},
	{code: `(memory.init $p (i64.const 0x100000000) (i32.const 0) (i32.const 1)) (i64.const 5)`, trap: "out of bounds memory access"},
	{code: `(memory.grow (i64.const 2)) (drop (memory.grow (i64.const 1)))`, want: 1}, // the last: the memory stays as large
	{code: `(i64.load (i64.const 196600))`, want: 0},
}

// TestWideMemories plays them on modules as they are and prepared, at every level.
func TestWideMemories(t *testing.T) {
	var text strings.Builder
	text.WriteString(`(module (memory (export "memory") i64 1 3) (data (i64.const 65528) "\01\02\03\04\05\06\07\08") (data $p "passive")`)
	for i, c := range wideCases {
		fmt.Fprintf(&text, "\n(func (export \"f%d\") (result i64) %s)", i, c.code)
	}
	wasm, err := wasmtime.Wat2Wasm(text.String() + ")")
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range levels {
		t.Run(l.name, func(t *testing.T) {
			s := &stage{t: t, engines: newEngines(t, l, true), sum: &tally{refused: make(map[string]int)}, script: "wide"}
			defer s.close()
			s.current = s.load(wasm, "")
			for i, c := range wideCases {
				s.line = i
				step := command{Type: "assert_trap", Text: c.trap, Action: action{Type: "invoke", Field: fmt.Sprintf("f%d", i)}}
				if c.trap == "" {
					value := value{Type: "i64", Value: lanes{strconv.FormatInt(c.want, 10)}}
					step.Type, step.Expected = "assert_return", append(step.Expected, value)
				}
				s.act(step)
			}
			if s.sum.assertions != len(wideCases) {
				t.Errorf("%d of %d cases held", s.sum.assertions, len(wideCases))
			}
		})
	}
}
