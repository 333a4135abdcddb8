package sim

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
	"github.com/lockstep-raft/lockstep/memstore"
)

// testSeams maps a Job.Plant of these tests to its seams. Test files that need cgo add theirs.
var testSeams = map[string]func() *Seams{engineless: withoutEngine}

func TestMain(m *testing.M) {
	if IsChild() {
		Serve(func(plant string) (*Seams, error) {
			if seams := testSeams[plant]; seams != nil {
				return seams(), nil
			}
			return nil, errors.New("no bugs are planted here")
		})
	}
	if len(os.Args) == 2 && os.Args[1] == asHarness {
		beHarness()
		return
	}
	code := m.Run()
	if err := removeShared(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// removeShared removes the folder of sharedPool, if a test has used it.
var removeShared = func() error { return nil }

// sharedPool is for all tests that do not modify the pool. They share its compiled modules.
var sharedPool = sync.OnceValues(func() (*Pool, error) {
	p, remove, err := TempPool()
	if err != nil {
		return nil, err
	}
	removeShared = remove
	p.Modules = cmp.Or(testcache.Modules(), p.Modules)
	p.Limit, p.Log = 2*time.Minute, os.Getenv("LOCKSTEP_SIM_LOG") != ""
	return p, nil
})

func testPool(t *testing.T) *Pool {
	t.Helper()
	p, err := sharedPool()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// hastyPool is a pool whose runs all take too long.
func hastyPool(t *testing.T) *Pool {
	t.Helper()
	p := testPool(t)
	return &Pool{Dir: p.Dir, Modules: p.Modules, Limit: time.Millisecond}
}

func parse(t *testing.T, text string) *plan.Plan {
	t.Helper()
	p, err := plan.Parse(strings.NewReader(text), t.Name())
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func agree(t *testing.T, o Outcome) {
	t.Helper()
	if o.Result.Verdict.Judgement == verdict.Agreed {
		return
	}
	file := filepath.Join(os.TempDir(), "lockstep-failed.plan")
	t.Errorf("seed %d: %s\n%v\n%s", o.Plan.Seed, o.Result.Verdict.Sentence, o.Err, o.Output)
	if err := os.WriteFile(file, []byte(o.Plan.String()), 0o644); err == nil {
		t.Errorf("repeat it: LOCKSTEP_PLAN=%s go test ./chaos/sim -run TestPlanFile -v", file)
	}
}

func TestQuietCluster(t *testing.T) {
	o := testPool(t).Run(t.Context(), Job{Plan: parse(t, "lockstep-plan 1\nseed 1\ntime run=20s quiet=10s\n"+
		"workload name=demo seed=1 clients=4 rate=20 queries=0.1 duplicates=0.1\n"+
		"replica 1 tracker=prefetch checkpoint=50\nreplica 2 tracker=cow opt=none checkpoint=60\nreplica 3 tracker=compare\n")})
	agree(t, o)
	if o.Result.Commits < 100 || o.Result.Simulated < 20*time.Second {
		t.Errorf("%d rounds in %v", o.Result.Commits, o.Result.Simulated)
	}
}

// A message that uses up its fuel is rolled back, and answered alike, by every tracker at every level of optimisation.
func TestMessagesRunOutOfFuel(t *testing.T) {
	longtest.Require(t, "simulates many or long runs")
	o := testPool(t).Run(t.Context(), Job{Plan: parse(t, "lockstep-plan 1\nseed 1\ntime run=20s quiet=10s\n"+
		"workload name=fuel seed=1 clients=4 rate=20 queries=0.1 duplicates=0.1\n"+
		"replica 1 tracker=prefetch opt=speed checkpoint=50\nreplica 2 tracker=cow opt=none checkpoint=60\nreplica 3 tracker=compare\n"+
		"at 5s for 500ms kill nodes=2\n")})
	agree(t, o)
	if n := o.Result.Verdict.Marks[history.MarkOutOfFuel]; n < 3 {
		t.Errorf("%d messages ran out of fuel", n)
	}
}

// A cluster without faults passes, however little its clients send: the harness requests rounds in the quiet period.
func TestIdleClustersAgree(t *testing.T) {
	longtest.Require(t, "simulates many or long runs")
	for _, workload := range []string{"clients=4 operations=10 rate=40", "clients=1 operations=1 rate=60", "clients=2 rate=0.01", "clients=2 rate=20 queries=1",
		"clients=2 rate=20 stale=1"} {
		agree(t, testPool(t).Run(t.Context(), Job{Plan: parse(t, "lockstep-plan 1\nseed 1\ntime run=2s quiet=8s\nworkload name=demo seed=1 "+workload+
			"\nreplica 1\nreplica 2\nreplica 3\n")}))
	}
}

// shape is that of the generated plans in tests that need only cheap ones.
func shape() plan.Shape {
	s := plan.Shape{Opts: []string{"none", "speed"}, Workloads: []string{"small", "fuel", "uniform"}}
	for _, tracker := range memstore.Trackers() {
		s.Trackers = append(s.Trackers, string(tracker))
	}
	return s
}

// seeds are those of a test, or of LOCKSTEP_SEEDS, such as 100-200.
func seeds(t *testing.T, first, last uint64) (from, to uint64) {
	t.Helper()
	text := os.Getenv("LOCKSTEP_SEEDS")
	if text == "" {
		return first, last
	}
	a, b, _ := strings.Cut(text, "-")
	from, errA := strconv.ParseUint(a, 10, 64)
	to, errB := strconv.ParseUint(b, 10, 64)
	if err := errors.Join(errA, errB); err != nil {
		t.Fatalf("LOCKSTEP_SEEDS: %v", err)
	}
	return from, to
}

// All kept plans that can be simulated run again.
func TestKeptPlans(t *testing.T) {
	longtest.Require(t, "simulates many or long runs")
	names, err := filepath.Glob("../../testdata/plan/*.plan")
	if err != nil || len(names) == 0 {
		t.Fatalf("no kept plans: %v", err)
	}
	var jobs []Job
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if p := parse(t, string(text)); p.Supports(plan.Sim) == nil {
			jobs = append(jobs, Job{Plan: p})
		}
	}
	ran := 0
	testPool(t).RunAll(t.Context(), slices.Values(jobs), func(o Outcome) bool {
		ran++
		agree(t, o)
		wantStruck(t, o)
		return true
	})
	if ran != len(jobs) {
		t.Errorf("%d of %d plans ran", ran, len(jobs))
	}
}

// TestPlanFile runs the plan in the file LOCKSTEP_PLAN, and keeps its history in the file LOCKSTEP_HISTORY. As in the
// other tests, LOCKSTEP_SIM_LOG=1 prints the replicas' logs.
func TestPlanFile(t *testing.T) {
	name := os.Getenv("LOCKSTEP_PLAN")
	if name == "" {
		t.Skip("LOCKSTEP_PLAN is not set")
	}
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	o := testPool(t).Run(t.Context(), Job{Plan: parse(t, string(text)), History: os.Getenv("LOCKSTEP_HISTORY")})
	t.Log(o.Result.Verdict.Sentence)
	agree(t, o)
}

// The history that a child writes is one that can be judged again.
func TestHistoryIsJudgedAgain(t *testing.T) {
	longtest.Require(t, "simulates a whole generated plan")
	path := filepath.Join(t.TempDir(), "history.jsonl")
	brief := shape()
	brief.Time.Run = 5 * time.Second
	o := testPool(t).Run(t.Context(), Job{Plan: plan.Generate(3, brief), History: path})
	agree(t, o)
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	log, err := history.Read(file, path, 0)
	if err != nil {
		t.Fatal(err)
	}
	v := check.Judge(t.Context(), log, check.Config{})
	if v.Judgement != verdict.Agreed || v.Totals.Rounds != o.Result.Verdict.Totals.Rounds {
		t.Errorf("judged again: %s", v.Sentence)
	}
}

// A canister that does not let itself be installed ends the run at once, with its reason and what to do.
//
// Constants that are dropped cost fuel and no time.
func TestInstallThatTraps(t *testing.T) {
	for name, c := range map[string]struct{ init, reason, advice string }{
		"trap":    {`unreachable`, "install canister trap with an empty argument: trapped: ", "--init"},
		"endless": {`(loop $l ` + strings.Repeat(`(drop (i32.const 0))`, 2000) + `(br $l))`, "install canister endless with an empty argument: out-of-fuel: ", "does not end"},
	} {
		m, err := workload.ParseModule(name, []byte(`(module (func (export "canister_init") `+c.init+`) (func (export "canister_update go")))`))
		if err != nil {
			t.Fatal(err)
		}
		load := &workload.Load{Name: name, Text: []byte(`{"canister":"` + name + `","method":"go"}`), Modules: []workload.Module{m}}
		o := testPool(t).Run(t.Context(), Job{Load: load, Plan: parse(t, "lockstep-plan 1\nseed 1\ntime run=20s quiet=10s\n"+
			"workload name="+name+" seed=1 clients=1 rate=20\nreplica 1\nreplica 2\nreplica 3\n")})
		said := o.Result.Verdict.Sentence
		if o.Result.Verdict.Judgement == verdict.Agreed || !strings.Contains(said, c.reason) ||
			!strings.Contains(said, c.advice) {
			t.Errorf("%s: verdict %q, error %v; want %q", name, said, o.Err, c.reason)
		}
	}
}
