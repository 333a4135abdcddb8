package fuzz

import (
	"errors"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/internal/shrink"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
)

// Given steps are judged, shrunk and explained by the packages runner and shrink alone.
func TestShrinkingNeedsNoSearch(t *testing.T) {
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	target := newTestTarget(t, testConfig{}, watModule(t, "app", pong, increment, xIsZero)).Target
	given, err := target.Parse("given.txt",
		[]byte("lockstep-fuzz 1\nuser2 calls app.pong\nwait 1h\nuser3 calls app.inc"))
	check(err)
	engine, err := target.NewEngine(false)
	check(err)
	defer engine.Close()
	r, err := target.NewRunner(fsm.Config{Engine: engine})
	check(err)
	defer func() { check(r.Close()) }()

	r.Wanted = func(*runner.Counterexample) bool { return true }
	for i := 0; i < len(given.Steps) && err == nil; i++ {
		err = r.Apply(given.Steps[i])
	}
	f, failed := errors.AsType[*runner.Counterexample](err)
	if !failed {
		t.Fatalf("the steps gave %v", err)
	}

	v, err := shrink.Violation(t.Context(), r, f, shrink.Confirmation{Engine: engine, Phase: func(string) {}})
	check(err)
	if want := []string{"1  user1 calls app.inc ()"}; !v.Confirmed || v.ShrunkFrom != 3 ||
		!slices.Equal(v.EventLines(), want) {
		t.Errorf("confirmed %v, shrunk from %d steps to %q; want %q", v.Confirmed, v.ShrunkFrom, v.EventLines(), want)
	}
}
