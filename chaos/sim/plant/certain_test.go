package plant

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/internal/dev/facility"
)

// certainSlice are the planted bugs that a default test run uses.
const certainSlice = "missed-write raft-hung-store"

// The critical event must be the planted bug's act. LOCKSTEP_CERTAIN=all checks all planted bugs, and a list of names
// checks those.
func TestCertain(t *testing.T) {
	facility.Require(t, sim.Exact(), facility.Ptrace)
	wanted := os.Getenv("LOCKSTEP_CERTAIN")
	if wanted == "" {
		wanted = certainSlice
	}
	pool := testPool(t)
	pool.Parallel, pool.Limit = 2, 0
	count, early, all := map[naming]int{}, 0, 0
	for _, p := range All() {
		if wanted != "all" && !slices.Contains(strings.Fields(wanted), p.Name) {
			continue
		}
		o := failing(t, pool, p)
		c, err := pool.Certain(t.Context(), o)
		if c == nil {
			t.Fatalf("%s has no moment: %v", p.Name, err)
		}
		r := readRun(t, o.Job)
		t.Logf("%-28s %-8s %2d runs, %s, certain %s", p.Name, r.judge(c), c.Runs, o.Result.Verdict.Leading, c)
		all++
		count[r.judge(c)]++
		if r.judge(r.tooEarly(c, &o.Result.Verdict)) != missed {
			early++
		}
	}
	t.Logf("the bug's own event is named for %d of %d: %d at the moment, %d as its consequence or origin; a wrong moment passes for %d",
		all-count[missed], all, count[direct], count[linked], early)
	if all == 0 || (all-count[missed])*47 < all*40 {
		t.Errorf("want at least %d of %d, which is 85 %%", (all*40+46)/47, all)
	}
	if wanted == "all" && early*5 > all {
		t.Error("the judge lets more than a fifth of the wrong moments pass")
	}
}

// failing runs a planted bug with successive seeds until a run fails.
func failing(t *testing.T, pool *sim.Pool, p Plant) sim.Outcome {
	t.Helper()
	dir := t.TempDir()
	for seed := range uint64(maxSeeds) {
		j := job(t, p, seed+1, 0)
		j.History, j.Logs = filepath.Join(dir, "history"), filepath.Join(dir, "logs")
		if o := pool.Run(t.Context(), j); o.Result.Verdict.Judgement == verdict.Violation {
			return o
		}
	}
	t.Fatalf("%s does not fail", p.Name)
	return sim.Outcome{}
}

// A panic ends the process. The history still holds all that led to it.
func TestHistoryReachesAPanic(t *testing.T) {
	r := readRun(t, failing(t, testPool(t), named("canary")).Job)
	if !slices.ContainsFunc(r.events, func(e history.Event) bool { return e.Kind == history.Appended && e.Index == 100 }) {
		t.Error("the history lacks entry 100, at which the canary panics")
	}
}
