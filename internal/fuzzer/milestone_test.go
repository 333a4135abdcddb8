package fuzzer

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
	if n := len(w.methods[w.apps[0].last.byName["f"].center].outcomes); n != 2 {
		t.Errorf("%d outcomes, want one for each check", n)
	}
}

func TestAssertionsDifferByLine(t *testing.T) {
	s := newStats(typedTarget(t))
	first := s.masked("order 1: assertion failed at app.mo:57.5-57.30")
	if other := s.masked("order 1: assertion failed at app.mo:58.5-58.30"); other == first {
		t.Errorf("two assertions have the kind %q", first)
	}
	if again := s.masked("order 22: assertion failed at app.mo:57.5-57.30"); again != first {
		t.Errorf("one assertion has the kinds %q and %q", first, again)
	}
}
