package canister

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// manySegments returns a module whose methods each run memory.init count times, and reply with the bytes. The i-th
// instruction copies the segment segment(i), of which byte 0 is the segment's index modulo 256. Method "beyond" then
// reads past the end of its last segment.
func manySegments(t *testing.T, address string, count int, segment func(i int) int) []byte {
	var data, inits strings.Builder
	for i := range count {
		fmt.Fprintf(&data, `(data "\%02x")`, byte(i))
		fmt.Fprintf(&inits, "(memory.init %d (%s.const %d) (i32.const 0) (i32.const 1))\n", segment(i), address, i)
	}
	return wat(t, fmt.Sprintf(`(module (import "ic0" "msg_reply" (func $reply))
	  (import "ic0" "msg_reply_data_append" (func $append (param %[1]s %[1]s))) (memory %[1]s 1) %[2]s
	  (func $init (param $last i32) %[3]s (memory.init %[4]d (%[1]s.const 65535) (local.get $last) (i32.const 1)))
	  (func (export "canister_update all")
	    (call $init (i32.const 0)) (call $append (%[1]s.const 0) (%[1]s.const %[5]d)) (call $reply))
	  (func (export "canister_update beyond") (call $init (i32.const 1))))`,
		address, &data, &inits, segment(count-1), count))
}

// uncachedSetup returns a setup whose engine starts with an empty cache, so that the test runs the compiler.
func uncachedSetup(t *testing.T, c EngineConfig) setup {
	c.CacheDir = t.TempDir()
	e, err := NewEngine(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(e.Close)
	engines.Lock()
	defer engines.Unlock()
	engines.m[c] = e
	s := plainSetup()
	s.engine, s.limits = c, DefaultLimits()
	return s
}

func ownSegment(i int) int { return i }

func wantSegmentBytes(t *testing.T, out Outcome, count int) {
	t.Helper()
	data := make([]byte, count)
	for i := range data {
		data[i] = byte(i)
	}
	want(t, out, Replied, string(data))
}

// TestFunctionWithManySegments: the compiler aborts the process if one function uses this many data segments itself.
func TestFunctionWithManySegments(t *testing.T) {
	longtest.Require(t, "compiles for seconds")
	const count = 33_000
	s := uncachedSetup(t, EngineConfig{OptLevel: OptNone})
	wantSegmentBytes(t, install(t, s, manySegments(t, "i32", count, ownSegment)).update("all", ""), count)
}

// TestSegmentHelpersChangeNoOutcome compares a function that needs helpers for memory.init with one that copies the
// same bytes from fewer segments, and so needs none.
func TestSegmentHelpersChangeNoOutcome(t *testing.T) {
	const count = 1100
	for address, engine := range map[string]EngineConfig{"i32": {Probes: true}, "i64": {}} {
		t.Run(address, func(t *testing.T) {
			s := uncachedSetup(t, engine)
			helpers := install(t, s, manySegments(t, address, count, ownSegment))
			inline := install(t, s, manySegments(t, address, count, func(i int) int { return i % 256 }))
			if engine.Probes && helpers.Module().Probes == nil {
				t.Error("the module has lost its probes")
			}
			for _, method := range []string{"all", "beyond"} {
				if got, want := helpers.update(method, ""), inline.update(method, ""); !reflect.DeepEqual(got, want) {
					t.Errorf("%s: %+v with helpers, %+v without", method, got, want)
				}
			}
			wantSegmentBytes(t, helpers.update("all", ""), count)
			if out := helpers.update("beyond", ""); out.Status != Trapped {
				t.Errorf("a read beyond the segment: %+v", out)
			}
		})
	}
}
