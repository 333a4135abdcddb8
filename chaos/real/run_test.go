package real_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/real"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

const shortPlan = `lockstep-plan 1
seed 11
time run=2.6s quiet=20s window=100ms
cluster election=300ms
replica 1 tracker=adaptive checkpoint=15 trailing=16
replica 2 tracker=cow opt=none checkpoint=20 trailing=16
replica 3 tracker=compare workers=1 checkpoint=25 trailing=16
workload name=demo seed=11 clients=4 rate=120 queries=0.1 duplicates=0.2
`

// runUntilViolation runs the short plan until its first violation, or for a minute if there is none.
func runUntilViolation(t *testing.T, o real.Options) (real.Result, *history.Log) {
	t.Helper()
	return runText(t, o, strings.Replace(shortPlan, "run=2.6s", "run=1m", 1))
}

// runText runs a plan.
func runText(t *testing.T, o real.Options, text string) (real.Result, *history.Log) {
	t.Helper()
	return runWith(t, o, text, func(p *plan.Plan, o real.Options) (real.Result, error) {
		return real.Run(t.Context(), p, o)
	})
}

// runStruck runs a plan under a real.Stepper, and requires that every fault struck.
func runStruck(t *testing.T, text string, last func(real.Stepper)) (real.Result, *history.Log) {
	t.Helper()
	planned := 0
	result, l := runWith(t, real.Options{}, text, func(p *plan.Plan, o real.Options) (real.Result, error) {
		planned = len(p.Faults)
		return real.RunStepped(t, p, o, last)
	})
	if planned == 0 || result.Struck != planned {
		t.Errorf("%d of %d faults struck: %+v", result.Struck, planned, result.Verdict.Faults)
	}
	return result, l
}

type runner func(*plan.Plan, real.Options) (real.Result, error)

func runWith(t *testing.T, o real.Options, text string, run runner) (real.Result, *history.Log) {
	t.Helper()
	longtest.Require(t, "starts a cluster of processes")
	p, err := plan.Parse(strings.NewReader(text), "plan")
	if err != nil {
		t.Fatal(err)
	}
	if o.Program, err = os.Executable(); err != nil {
		t.Fatal(err)
	}
	if o.Args == nil {
		o.Args = []string{asReplica}
	}
	o.Args, o.Dir, o.Scratch = append([]string{o.Program}, o.Args...), filepath.Join(t.TempDir(), "report"), t.TempDir()
	result, err := run(p, o)
	if err != nil {
		t.Fatal(err)
	}
	l, err := report.Load(o.Dir)
	if err != nil {
		t.Fatal(err)
	}
	if left, _ := os.ReadDir(o.Scratch); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
	return result, l.Log
}

func count(l *history.Log, k history.Kind) int {
	n := 0
	for i := range l.Events {
		if l.Events[i].Kind == k {
			n++
		}
	}
	return n
}

func TestRunSurvivesFaults(t *testing.T) {
	text := strings.Replace(shortPlan, "run=2.6s quiet=20s window=100ms", "run=6s quiet=20s window=3s", 1)
	result, l := runStruck(t, text+`at 200ms for 50ms kill nodes=follower
at 600ms for 300ms fsync-error nodes=2
at 1.1s for 300ms cut nodes=3 to=others mode=half-open
at 1.6s for 200ms pause nodes=follower
at 2.6s corrupt-checkpoint nodes=1 mode=flip
`, nil)
	if result.Verdict.Judgement != verdict.Agreed {
		t.Fatalf("%s", result.Verdict.Sentence)
	}
	if result.Faults != 5 || result.Struck != 5 || result.Verified != 5 || result.Converged == 0 {
		t.Errorf("%d faults, %d with an effect, %d verified, equal after %v", result.Faults, result.Struck, result.Verified, result.Converged)
	}
	for kind, least := range map[history.Kind]int{history.Started: 5, history.Crashed: 2, history.Appended: 60, history.Published: 3,
		history.Voted: 2, history.RoleChanged: 3, history.Damaged: 1, history.Gauge: 3} {
		if n := count(l, kind); n < least {
			t.Errorf("%d events %s, at least %d should be there", n, kind, least)
		}
	}
	for _, f := range result.Verdict.Findings {
		if slices.Contains([]string{"log-matching", "committed-kept", "replay-equivalence", "checkpoint-truth", "exactly-once"}, f.Checker) && f.State != check.Held {
			t.Errorf("%s is %s: %s", f.Checker, f.State, f.Reason)
		}
	}
}

// A replica can exit just after its disk fault has ended. It is restarted at once, not in the quiet period.
func TestReplicaEndsAfterItsFault(t *testing.T) {
	text := shortPlan
	for _, at := range []string{"500ms", "1s", "1.5s", "2s"} {
		text += "at " + at + " for 15ms fsync-error nodes=2\n"
	}
	result, l := runStruck(t, text, func(s real.Stepper) { s.FailAfterFault(2, 4) })
	if result.Verdict.Judgement != verdict.Agreed {
		t.Fatalf("%s", result.Verdict.Sentence)
	}
	if n := count(l, history.Stopped); n < 5 {
		t.Errorf("%d stops, want one for each of the 5 failed syncs", n)
	}
	var reported []string // of replica 2
	down := false
	for i := range l.Events {
		e := &l.Events[i]
		if e.Node == 2 && (e.Kind == history.Stopped || e.Kind == history.Started || e.Kind == history.Note) {
			reported = append(reported, fmt.Sprintf("%v %s: %s", e.At, e.Kind, e.Text))
			down = e.Kind == history.Stopped || down && e.Kind == history.Note
		}
		if e.Kind == history.Healed && down {
			t.Errorf("replica 2 is down until the quiet ending:\n%s", strings.Join(reported, "\n"))
		}
	}
}

// Queries create no rounds, so the harness requests rounds in the quiet period.
func TestRunOfQueriesAgrees(t *testing.T) {
	text := strings.Replace(shortPlan, "queries=0.1 duplicates=0.2", "operations=20 queries=1", 1)
	text = strings.Replace(text, "run=2.6s", "run=300ms", 1)
	result, l := runText(t, real.Options{}, text)
	if result.Verdict.Judgement != verdict.Agreed || result.Converged == 0 || count(l, history.Invoked) == 0 {
		t.Errorf("equal after %v: %s", result.Converged, result.Verdict.Sentence)
	}
}

// A paused replica that is asked to stop is resumed, and stops cleanly. The pause ends only after the stop.
func TestStopOfAPausedReplica(t *testing.T) {
	result, l := runStruck(t, shortPlan+`at 200ms for 900ms pause nodes=leader
at 500ms for 100ms restart nodes=1,2,3
`, nil)
	if result.Verdict.Judgement != verdict.Agreed {
		t.Fatalf("%s", result.Verdict.Sentence)
	}
	stopped := 0
	for i := range l.Events {
		if e := &l.Events[i]; e.Kind == history.Stopped {
			stopped++
			if e.Text != "asked to" {
				t.Errorf("node %d: %s", e.Node, e.Text)
			}
		}
	}
	if stopped != 3 {
		t.Errorf("%d replicas were stopped", stopped)
	}
}

// The run records a leadership transfer, an append to a full disk and a message that runs out of fuel.
func TestRarePathsAreReached(t *testing.T) {
	// Raft gives up a transfer after one election timeout.
	text := strings.NewReplacer("name=demo", "name=fuel", "election=300ms", "election=2s").Replace(shortPlan)
	result, _ := runStruck(t, text+`at 300ms transfer to=follower
at 1.2s for 300ms full-disk nodes=2 bytes=1
`, func(s real.Stepper) { s.AwaitRound(50) })
	if result.Verdict.Judgement != verdict.Agreed || result.Verified != 2 {
		t.Errorf("%d of 2 faults are verified: %s", result.Verified, result.Verdict.Sentence)
	}
	for _, m := range []history.MarkName{history.MarkTransfer, history.MarkDiskFull, history.MarkOutOfFuel} {
		if result.Verdict.Marks[m] == 0 {
			t.Errorf("no mark %q", m)
		}
	}
}

func TestLyingReplicaIsFound(t *testing.T) {
	result, _ := runUntilViolation(t, real.Options{Lie: true})
	if result.Verdict.Judgement != verdict.Violation {
		t.Fatalf("%s", result.Verdict.Sentence)
	}
	text := ""
	for _, f := range result.Verdict.Findings {
		if f.Violation != nil {
			text += strings.Join(f.Violation.Where, "\n")
		}
	}
	wanted := []string{"is not the same in the logs of", "kv.put"}
	for _, f := range result.Verdict.Findings {
		if f.Checker == "root-agreement" && f.State == check.Broken { // the lie had reached the states when it was found
			wanted = append(wanted, "canister kv, page")
		}
	}
	for _, want := range wanted {
		if !strings.Contains(text, want) {
			t.Errorf("the explanation does not say %q:\n%s", want, text)
		}
	}
}

func TestDrawnPlansCanBeRun(t *testing.T) {
	for seed := range uint64(300) {
		p := real.Draw(seed+1, plan.Shape{})
		if err := p.Validate(); err != nil {
			t.Fatalf("seed %d: %v", seed+1, err)
		}
		if err := real.Supports(p); err != nil {
			t.Fatalf("seed %d: %v", seed+1, err)
		}
	}
}

func TestSupportsRefusesWhatNeedsASimulation(t *testing.T) {
	for _, fault := range []string{
		"at 1s for 1s crash nodes=1",
		"at 1s for 1s crash-in nodes=1 mode=append power=torn",
		"at 1s for 1s crash-in nodes=1 mode=restore",
		"at 1s for 1s disk-error nodes=1 op=checkpoint",
	} {
		p, err := plan.Parse(strings.NewReader(shortPlan+fault+"\n"), "plan")
		if err != nil {
			t.Fatal(err)
		}
		if err := real.Supports(p); err == nil {
			t.Errorf("%q is not refused", fault)
		}
	}
}

// TestKeptPlans runs what failed on real processes once, and one plan of many faults; the others run simulated.
func TestKeptPlans(t *testing.T) {
	files, err := filepath.Glob(filepath.Join("..", "..", "testdata", "plan", "*.plan"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no kept plans: %v", err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := plan.Parse(strings.NewReader(string(text)), file); err != nil {
			t.Error(err)
			continue
		}
		if name := filepath.Base(file); name != "kills.plan" && !strings.HasPrefix(name, "real-") {
			continue
		}
		t.Run(filepath.Base(file), func(t *testing.T) {
			result, _ := runStruck(t, string(text), nil)
			if result.Verdict.Judgement != verdict.Agreed {
				t.Error(result.Verdict.Sentence)
			}
			t.Logf("%.0f verified faults a minute", result.PerMinute())
		})
	}
}
