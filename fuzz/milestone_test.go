package fuzz

import "testing"

// Passing a check is progress, also if the next check returns the same error.
func TestChecksWithOneErrorAreDifferentOutcomes(t *testing.T) {
	w := newTestWalker(t, watModule(t, "app", increment, `(func (export "canister_update f")
		(if (i32.eqz (global.get $x)) (then (call $reject (i32.const 110) (i32.const 4)) (return)))
		(if (i32.eqz (global.get $y)) (then (call $reject (i32.const 110) (i32.const 4)) (return)))
		(call $ok))`))
	for _, name := range []string{"f", "f", "inc", "f", "f"} {
		if _, err := w.play(drafted(t, w, name)); err != nil {
			t.Fatal(err)
		}
	}
	if n := len(w.methods[w.Apps[0].Last.ByName["f"].Center].outcomes); n != 2 {
		t.Errorf("%d outcomes, want one for each check", n)
	}
}
