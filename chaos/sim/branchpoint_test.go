package sim

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/exactrun"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// A branched run is byte-identical up to the branch point and differs after it. Each replica's final state is kept.
func TestTurns(t *testing.T) {
	longtest.Require(t, "simulates many or long runs")
	exactly(t)
	pool, dir := testPool(t), t.TempDir()
	run := func(name string, turn Turn) (Outcome, []byte) {
		t.Helper()
		o := pool.Run(t.Context(), Job{Plan: parse(t, closerPlan), History: filepath.Join(dir, name), Turn: turn, States: filepath.Join(dir, "states")})
		events, err := os.ReadFile(o.History)
		if err != nil || o.Err != nil {
			t.Fatal(err, o.Err, o.Output)
		}
		return o, events
	}
	const at = 2500 * time.Millisecond
	whole, plain := run("whole", Turn{})
	agree(t, whole)
	before := eventsBefore(t, filepath.Join(dir, "whole"), at)
	if before < 50 {
		t.Fatalf("only %d events before the turn", before)
	}
	for name, turn := range map[string]Turn{"ended": {At: at}, "other": {At: at, Seed: 1}, "third": {At: at, Seed: 2}, "calm": {At: at, Seed: 1, Calm: true}} {
		o, events := run(name, turn)
		if same := slices.Collect(bytes.Lines(plain))[:before+1]; !bytes.HasPrefix(events, bytes.Join(same, nil)) {
			difference, err := exactrun.FirstDifference(filepath.Join(dir, "whole"), filepath.Join(dir, name))
			t.Errorf("%s: another run before its turn: %s %v", name, difference, err)
		}
		if ended := name == "ended"; ended != (len(o.Result.States) == 3) || !ended && bytes.Equal(events, plain) {
			t.Errorf("%s: it goes on as without a turn: %+v", name, o.Result.States)
		}
		if name != "ended" {
			agree(t, o)
		}
		for _, s := range o.Result.States {
			if _, err := os.Stat(filepath.Join(s.Path, "manifest")); err != nil && s.Path != "" {
				t.Error(err)
			}
		}
	}
}

// eventsBefore counts the events of a history before a moment.
func eventsBefore(t *testing.T, path string, at time.Duration) (n int) {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	l, err := history.Read(f, path, 0)
	if err != nil {
		t.Fatal(err)
	}
	return slices.IndexFunc(l.Events, func(e history.Event) bool { return e.At >= at })
}
