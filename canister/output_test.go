package canister

import (
	"slices"
	"testing"
)

// Standard output is logged as lines, even if a write ends within a character or the last line has no newline.
func TestOutputIsLoggedByLines(t *testing.T) {
	r := install(t, plainSetup(), wat(t, `(module
  (import "wasi_snapshot_preview1" "fd_write" (func $write (param i32 i32 i32 i32) (result i32)))
  (memory 1)
  (data (i32.const 16) "né\nrest")
  (func $two (param i32)
    (i32.store (i32.const 0) (local.get 0))
    (i32.store (i32.const 4) (i32.const 2))
    (drop (call $write (i32.const 1) (i32.const 0) (i32.const 1) (i32.const 8))))
  (func (export "canister_update f")
    (call $two (i32.const 16)) (call $two (i32.const 18)) (call $two (i32.const 20)) (call $two (i32.const 22))))`))
	if r.update("f", ""); !slices.Equal(r.log, []string{"né\n", "rest"}) {
		t.Errorf("log %q", r.log)
	}
}
