package real_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/powerloss"
	"github.com/lockstep-raft/lockstep/chaos/real"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// asDriver is the argument by which this test program becomes the driver of an exact run.
const asDriver = "be-a-driver"

// asChowner is like asReplica for a replica that first makes a call which the model of power loss cannot follow.
const asChowner = "be-a-replica-that-chowns"

func serveAfterChown(config string) int {
	var c struct{ Dir string }
	err := errors.Join(json.Unmarshal([]byte(config), &c), os.MkdirAll(c.Dir, 0o755), os.Chown(c.Dir, -1, -1))
	if err != nil {
		panic(err)
	}
	return real.Serve(config, os.Stdin, os.NewFile(3, "events"), os.Stderr)
}

// calmPlan is the head of a plan. Its arguments are the seed and the duration.
const calmPlan = `lockstep-plan 1
seed %d
time run=%s quiet=20s window=100ms
cluster election=100ms
replica 1 tracker=compare checkpoint=8 trailing=8
replica 2 tracker=compare checkpoint=10 trailing=8
replica 3 tracker=compare checkpoint=12 trailing=8
workload name=demo seed=11 clients=2 rate=80
`

const powerFaults = `at 200ms for 60ms crash nodes=all power=torn
at 400ms for 360ms crash-in nodes=1 mode=append power=lost
at 900ms for 60ms crash nodes=all power=torn
`

// runPowerPlan runs powerFaults exactly, without the syncs that match a pattern. It returns the history's text too.
func runPowerPlan(t *testing.T, replica string, seed int, pattern string) (real.ExactResult, string) {
	t.Helper()
	o := real.ExactOptions{Args: []string{"test", replica}, Dir: t.TempDir()}
	return runExactly(t, fmt.Sprintf(calmPlan, seed, "1200ms")+powerFaults, o, matching(pattern))
}

// matching returns a filter for the syncs that match a pattern, or nil if that is "".
func matching(pattern string) func(powerloss.Sync) bool {
	if pattern == "" {
		return nil
	}
	ignored := regexp.MustCompile(pattern)
	return func(s powerloss.Sync) bool { return ignored.MatchString(s.String()) }
}

// runExactly runs a plan without the syncs that ignore selects. It returns the history's text too.
func runExactly(t *testing.T, source string, o real.ExactOptions,
	ignore func(powerloss.Sync) bool) (real.ExactResult, string) {
	t.Helper()
	longtest.Require(t, "starts a cluster of processes")
	args := []string{"test", asDriver}
	facility.Require(t, real.Traceable(args), facility.Ptrace, facility.Namespaces, facility.PidfdGetfd)
	p, err := plan.Parse(strings.NewReader(source), "plan")
	if err != nil {
		t.Fatal(err)
	}
	tracer, err := real.NewTracer(args)
	if err != nil {
		t.Fatal(err)
	}
	defer tracer.Close()
	tracer.IgnoreSyncs(ignore)
	result, err := tracer.Run(t.Context(), p, o)
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(o.Dir, report.HistoryFile))
	if err != nil {
		t.Fatal(err)
	}
	return result, string(text)
}

func TestClusterSurvivesPowerLoss(t *testing.T) {
	result, history := runPowerPlan(t, asReplica, 1, "")
	if result.Verdict.Judgement != verdict.Agreed || result.Struck != 3 || result.Inexact != "" {
		t.Errorf("%s; %d faults struck; not exact: %q", result.Verdict.Sentence, result.Struck, result.Inexact)
	}
	if n := strings.Count(history, "the power loss dropped"); n != 7 {
		t.Errorf("the history has %d losses of power, want 7", n)
	}
	if !regexp.MustCompile(`dropped [1-9]`).MatchString(history) {
		t.Error("no loss of power dropped a change")
	}
}

func TestPowerLossAfterUnsupportedCallIsUndecided(t *testing.T) {
	result, _ := runPowerPlan(t, asChowner, 1, "")
	if v := result.Verdict; v.Judgement != verdict.Undecided || !strings.Contains(v.Sentence, "fchownat") {
		t.Error(v.Sentence)
	}
}

// The cluster could repair each of these losses, and must not hide it. node/internal/durabilitytest covers all syncs;
// these are those that a running cluster needs all the time. `make power-loss` runs every case.
func TestPowerLossFindsMissingSyncs(t *testing.T) {
	for i, c := range []struct{ name, pattern string }{
		{"page-file", `\.pages `},
		{"bolt-meta-page", `\(\*Tx\).writeMeta`},
		{"bolt-pages", `\(\*Tx\).write `},
		{"tree-file", `\.tree `},
		{"manifest", `/manifest `},
		{"table", `/table `},
		{"file-names", `SyncDir snapshot.\(\*Sink\).complete`},
		{"node.json", `/\.node\.json`},
		{"folder-name", `SyncParents`},
	} {
		if i > 0 && os.Getenv("LOCKSTEP_POWER_LOSS") != "all" {
			break
		}
		t.Run(c.name, func(t *testing.T) {
			const seeds = 8
			for seed := 1; seed <= seeds; seed++ {
				result, _ := runPowerPlan(t, asReplica, seed, c.pattern)
				if v := result.Verdict; v.Judgement != verdict.Agreed {
					if t.Logf("seed %d: %s", seed, v.Sentence); !strings.Contains(v.Sentence, "a power loss took") {
						t.Error("the verdict does not name the power loss")
					}
					return
				}
			}
			t.Errorf("%d seeds agreed", seeds)
		})
	}
}

// The plan has no crash, so only the power loss at the end of every run can find the missing sync. Replica 1 has had a
// corrupt checkpoint, which must not exempt its later ones.
func TestLastPowerLossChecksEveryReplica(t *testing.T) {
	o := real.ExactOptions{Args: []string{"test", asReplica}, Dir: t.TempDir()}
	source := fmt.Sprintf(calmPlan, 1, "1200ms") + "at 500ms corrupt-checkpoint nodes=1\n"
	result, _ := runExactly(t, source, o, matching(`^n1/.*/manifest `))
	if v := result.Verdict; result.Struck != 1 || !strings.Contains(v.Sentence, "a power loss took data that node 1") {
		t.Errorf("%d faults struck; %s", result.Struck, v.Sentence)
	}
}

func TestViolationInSecondRunIsReported(t *testing.T) {
	o := real.ExactOptions{Args: []string{"test", asReplica}, Dir: t.TempDir(), Twice: true}
	inSecondRun := func(s powerloss.Sync) bool {
		return report.Occupied(o.Dir) != "" && strings.HasSuffix(s.Path, "/manifest")
	}
	result, _ := runExactly(t, fmt.Sprintf(calmPlan, 1, "400ms"), o, inSecondRun)
	if result.Verdict.Judgement != verdict.Violation || !result.Twice || result.Differs == "" {
		t.Fatalf("%s; compared: %v; difference: %q", result.Verdict.Sentence, result.Twice, result.Differs)
	}
	for folder, want := range map[string]verdict.Verdict{"": verdict.Violation, real.OtherRunFolder: verdict.Agreed} {
		v, err := report.Rejudge(t.Context(), filepath.Join(o.Dir, folder), check.Config{})
		if err != nil || v.Judgement != want {
			t.Errorf("report %q: %s, %v; want %s", folder, v.Sentence, err, want)
		}
	}
}

func TestGeneratedExactPlansLosePower(t *testing.T) {
	losses, ending := map[plan.Power]bool{}, 0
	for seed := range uint64(50) {
		p := real.Draw(seed+1, plan.Shape{})
		real.CutPower(p)
		again, err := plan.Parse(strings.NewReader(p.String()), "plan")
		if err != nil || again.Validate() != nil || real.SupportsExact(again) != nil || again.String() != p.String() {
			t.Fatalf("seed %d: %v, %v, %v", seed+1, err, p.Validate(), real.SupportsExact(p))
		}
		if last := p.Faults[len(p.Faults)-1]; last.Power == plan.Torn && last.End() == p.Time.Run {
			ending++
		}
		for _, f := range p.Faults {
			if f.Kind != plan.Crash {
				continue
			}
			if losses[f.Left()] = true; real.Supports(p) == nil {
				t.Errorf("seed %d: a plain real run accepts a crash", seed+1)
			}
		}
	}
	if len(losses) != 3 || ending < 25 {
		t.Errorf("the plans have %v, and %d of 50 end with a loss of power", losses, ending)
	}
}
