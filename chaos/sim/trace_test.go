package sim

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/internal/exactrun"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// closerPlan is short and has messages of every kind between replicas.
const closerPlan = "lockstep-plan 1\nseed 5\ntime run=3s quiet=8s\nworkload name=bank seed=1 clients=3 rate=20\n" +
	"replica 1 checkpoint=10 trailing=2\nreplica 2\nreplica 3\nat 500ms for 1s kill nodes=leader\n"

// Tracing a run does not change it.
func TestLookingCloserChangesNothing(t *testing.T) {
	longtest.Require(t, "simulates many or long runs")
	exactly(t)
	pool, dir := testPool(t), t.TempDir()
	run := func(name string, j Job) []byte {
		t.Helper()
		j.Plan, j.History = parse(t, closerPlan), filepath.Join(dir, name)
		agree(t, pool.Run(t.Context(), j))
		events, err := os.ReadFile(j.History)
		if err != nil {
			t.Fatal(err)
		}
		return events
	}
	plain, shown := run("history", Job{}), filepath.Join(dir, "shown")
	if bytes.Equal(run("other", Job{Order: 1}), plain) {
		t.Error("another order gives the same history: nothing of it reaches the run")
	}
	for _, c := range []struct {
		kind, says string
		job        Job
	}{
		{"the replicas' logs", "part=raft", Job{Logs: shown}},
		{"every message", " vote term=", Job{Messages: shown}},
		{"what canisters ran", "bank", Job{Canisters: shown}},
	} {
		if events := run("again", c.job); !bytes.Equal(events, plain) {
			difference, err := exactrun.FirstDifference(filepath.Join(dir, "history"), filepath.Join(dir, "again"))
			t.Errorf("with %s it is another run: %s %v", c.kind, difference, err)
		}
		text, err := os.ReadFile(shown)
		if err != nil || !bytes.Contains(text, []byte(c.says)) {
			t.Errorf("%s: %v, nothing with %q in\n%.2000s", c.kind, err, c.says, text)
		}
	}
}
