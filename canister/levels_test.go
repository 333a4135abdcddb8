package canister

import (
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// levels are all levels of optimisation. What a canister does must not depend on them.
var levels = []OptLevel{OptNone, OptSpeed, OptSpeedAndSize, OptBaseline}

// computed are expressions of type i64 over a memory of one page whose last 8 bytes are 1.5, and parameters with the values
// 24, 32, 1 and 0. Each was once miscompiled to a wrong value or a trap.
var computed = []struct {
	name, code string
	want       uint64
}{
	// a shift by the whole width is none; it is no half of a rotation
	{"shifts-of-constants", `(i64.extend_i32_u (i32.or (i32.shr_u (i32.const 24) (i32.const 32)) (i32.shl (i32.const 1) (i32.const 0))))`, 25},
	{"shifts", `(i64.extend_i32_u (i32.or (i32.shr_u (local.get $a) (local.get $b)) (i32.shl (local.get $c) (local.get $d))))`, 25},
	// 8 bytes are there, 16 are not
	{"copysign-of-last-bytes", `(i64.reinterpret_f64 (f64.copysign (f64.load (i32.const 65528)) (f64.const -1)))`, 0xbff8000000000000},
	{"copysign-by-last-bytes", `(i64.reinterpret_f64 (f64.copysign (f64.const -2) (f64.load (i32.const 65528))))`, 0x4000000000000000},
	{"copysign-by-last-bytes-of-unknown", `(i64.reinterpret_f64 (f64.copysign (f64.convert_i32_s (local.get $a)) (f64.load (i32.const 65528))))`, 0x4038000000000000},
	{"copysign32-of-last-bytes", `(i64.extend_i32_u (i32.reinterpret_f32 (f32.copysign (f32.load (i32.const 65532)) (f32.const -1))))`, 0xbff80000},
}

// TestComputedAlike: each expression has its value at every level.
func TestComputedAlike(t *testing.T) {
	for _, level := range levels {
		for _, c := range computed {
			t.Run(string(level)+"/"+c.name, func(t *testing.T) {
				s := plainSetup()
				s.engine.OptLevel = level
				r := install(t, s, wat(t, `(module `+imports()+`(memory 1) (data (i32.const 65534) "\f8\3f")
				  (func $f (param $a i32) (param $b i32) (param $c i32) (param $d i32) (result i64) `+c.code+`)
				  (func (export "canister_update f")
				    (i64.store (i32.const 0) (call $f (i32.const 24) (i32.const 32) (i32.const 1) (i32.const 0)))
				    (call $msg_reply_data_append (i32.const 0) (i32.const 8)) (call $msg_reply)))`))
				want(t, r.update("f", ""), Replied, string(binary.LittleEndian.AppendUint64(nil, c.want)))
			})
		}
	}
}

// deepChild names the level at which the test below compiles, in a process of its own.
const deepChild = "LOCKSTEP_TEST_DEEP_LEVEL"

// TestDeepExpression: an expression may be as deep as a function is long. A recursive compiler would crash the process.
func TestDeepExpression(t *testing.T) {
	if level := os.Getenv(deepChild); level != "" {
		s := plainSetup()
		s.engine.OptLevel = OptLevel(level)
		r := install(t, s, wat(t, `(module `+imports()+`(memory 1) (func (export "canister_update f") i32.const 0 i32.const 7 `+
			strings.Repeat("i32.eqz ", 20_000)+`i32.store (call $msg_reply_data_append (i32.const 0) (i32.const 4)) (call $msg_reply)))`))
		want(t, r.update("f", ""), Replied, le32(1))
		return
	}
	for _, level := range levels {
		t.Run(string(level), func(t *testing.T) {
			c := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestDeepExpression$")
			c.Env = append(os.Environ(), fmt.Sprintf("%s=%s", deepChild, level))
			if out, err := c.CombinedOutput(); err != nil {
				t.Errorf("%v\n%.2000s", err, out)
			}
		})
	}
}
