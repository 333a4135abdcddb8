package fsmtest

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// words is a machine that stores the words it receives.
type words struct{ text string }

func (w *words) Apply(l *raft.Log) any {
	w.text += string(l.Data) + " "
	return len(w.text)
}

func (w *words) Snapshot() (raft.FSMSnapshot, error) { return &words{w.text}, nil }

func (w *words) Restore(from io.ReadCloser) error {
	text, err := io.ReadAll(from)
	w.text = string(text)
	return err
}

func (w *words) Persist(to raft.SnapshotSink) error {
	if _, err := io.WriteString(to, w.text); err != nil {
		return err
	}
	return to.Close()
}

func (w *words) Release() {}

// staleWords keeps what it has written last. Restore leaves that as it is.
type staleWords struct {
	words
	last *words
}

func (s *staleWords) Apply(l *raft.Log) any {
	s.last = nil
	return s.words.Apply(l)
}

func (s *staleWords) Snapshot() (raft.FSMSnapshot, error) {
	if s.last == nil {
		s.last = &words{s.text}
	}
	return s.last, nil
}

func newWords(testing.TB) raft.FSM { return new(words) }

func wordsRunner(t *testing.T, machine func(testing.TB) raft.FSM) *runner {
	return newRunner(t, Options{New: machine,
		Command: func(r *rand.Rand) []byte { return fmt.Appendf(nil, "w%d", r.IntN(100)) }})
}

// leftOut are the faults of the plan language that no scenario uses, each with its reason.
var leftOut = map[plan.Kind]string{
	plan.Starve:      "only real processes can starve; pause is its simulated form",
	plan.CorruptLink: "raft trusts its transport, and would hand a correct machine a damaged snapshot",
	plan.CorruptLog:  "the log store must find it; the replica then begins anew, as after wipe",
	plan.CorruptCkpt: "the snapshot store must find it before Restore; the machine then gets an older snapshot or a leader's, as after crash or wipe",
	plan.CorruptPage: "the machine reads a snapshot as a stream, and maps none of its files",
	plan.LyingDisk:   "raft itself may lose what it has acknowledged, whatever the machine does",
	plan.DeleteLog:   "the machine sees what it sees after wipe",
	plan.Backup:      "only real processes have backups; the machine sees a snapshot",
	plan.Restore:     "only real processes are restored; the machine sees a start from a snapshot",
}

func TestScenariosHaveTheFaultsOfPlans(t *testing.T) {
	rn, generated := wordsRunner(t, newWords), map[plan.Kind]bool{}
	for number := range uint64(defaultSeeds * scenariosPerSeed) {
		for _, s := range rn.scenario(scenariosPerSeed + number).steps {
			if s.kind != inject {
				continue
			}
			generated[s.fault.Kind] = true
			reported := rn.describeStep(s)
			if !slices.Contains(strings.Fields(strings.Trim(reported, "()")), string(s.fault.Kind)) {
				t.Errorf("%s lacks the word %s", reported, s.fault.Kind)
			}
			f := *s.fault
			if spec, _ := plan.SpecOf(f.Kind); spec.Lasting == plan.Lasts {
				f.For = time.Minute
			}
			p := plan.Plan{Time: plan.Time{Run: time.Hour, Quiet: time.Hour}, Replicas: make([]plan.Options, 4),
				Workload: plan.Workload{Name: "any", Clients: 1}, Faults: []plan.Fault{f}}
			if err := p.Validate(); err != nil {
				t.Errorf("no plan may have %v: %v", &f, err)
			}
		}
	}
	for _, spec := range plan.Specs() {
		if reason := leftOut[spec.Kind]; generated[spec.Kind] == (reason != "") {
			t.Errorf("%s: drawn by the default seeds: %v; reason to leave it out: %q", spec.Kind, generated[spec.Kind], reason)
		}
	}
}

// clustersOnly is the second part of Run.
func clustersOnly(t *testing.T, machine func(testing.TB) raft.FSM, seeds uint64) (verdict, error) {
	rn := wordsRunner(t, machine)
	if job, ok := ownJob(); ok {
		rn.child(job)
	}
	return rn.clusters(childJob{Part: clusterPart, First: 1, Last: seeds, Rounds: 1})
}

// skipWithoutTracing skips the test, or fails it if make check has found that the host offers ptrace.
func skipWithoutTracing(t *testing.T, cause error) {
	t.Helper()
	if strings.Contains(os.Getenv("LOCKSTEP_FACILITIES"), "ptrace") {
		t.Fatal("the host offers ptrace, but the test cannot use it:", cause)
	}
	t.Skip("needs ptrace:", cause)
}

// requireExact skips the test if the platform has no tracer or denies tracing. Any other reason for an inexact run
// fails the test.
func requireExact(t *testing.T, inexact error) {
	t.Helper()
	switch {
	case inexact == nil:
	case runtime.GOOS != "linux" || runtime.GOARCH != "amd64" || errors.Is(inexact, syscall.EPERM):
		skipWithoutTracing(t, inexact)
	default:
		t.Fatal("the run was not exact:", inexact)
	}
}

// Faults must have an effect, and clusters must settle afterwards. Otherwise no machine would ever fail in a cluster.
func TestEveryFaultStrikes(t *testing.T) {
	longtest.Require(t, "needs clusters")
	const seeds = 15 // each kind has two turns
	v, _ := clustersOnly(t, newWords, seeds)
	if v.Clusters != seeds*scenariosPerSeed || v.Text != "" {
		t.Errorf("%d of %d clusters came to rest\n%s%s", v.Clusters, seeds*scenariosPerSeed, v.Text, v.Unfinished)
	}
	for _, kind := range generatedKinds {
		if v.Struck[string(kind)] == 0 {
			t.Errorf("%s has never struck", kind)
		}
	}
	t.Log(v.faults())
}

// Raft's own guarantees are checked too.
func TestClusterKeepsItsWord(t *testing.T) {
	for what, do := range map[string]func(*cluster, *incarnation){
		"is a for one replica, and b for another one": func(c *cluster, inc *incarnation) {
			c.recordCommit(inc, 0, entry{index: 1, data: []byte("a")})
			c.recordCommit(inc, 0, entry{index: 1, data: []byte("b")})
		},
		"was applied twice": func(c *cluster, inc *incarnation) {
			c.recordCommit(inc, 0, entry{index: 1, data: []byte("a")})
			c.recordCommit(inc, 1, entry{index: 1, data: []byte("a")})
		},
		"it has lost an acknowledged command": func(c *cluster, _ *incarnation) {
			c.acked[7] = []byte("a")
			c.checkAcked()
		},
	} {
		c := &cluster{runner: wordsRunner(t, newWords), log: map[uint64]entry{}, acked: map[uint64][]byte{}}
		do(c, &incarnation{member: &member{number: 1}})
		if c.failure == nil || !strings.Contains(c.failure.text, what) {
			t.Errorf("nobody says that something %s: %v", what, c.failure)
		}
	}
}

// A machine that hangs during shrinking is still reported as failed.
func TestFindingIsToldBeforeItIsShort(t *testing.T) {
	v, inexact := clustersOnly(t, func(testing.TB) raft.FSM { return new(staleWords) }, defaultSeeds)
	steps := func(report string) (needed, generated int) {
		_, after, _ := strings.Cut(report, "what shows it (")
		if _, err := fmt.Sscanf(after, "%d of %d", &needed, &generated); err != nil {
			t.Fatalf("%v in %q", err, report)
		}
		return needed, generated
	}
	if needed, generated := steps(v.Trace); needed != generated || generated < scenarioSteps {
		t.Errorf("the first report is not of a whole story:\n%s", v.Trace)
	}
	requireExact(t, inexact)
	if needed, _ := steps(v.Text); needed > scenarioSteps/2 {
		t.Errorf("the last report is not short:\n%s", v.Text)
	}
}

// A leader may end while committed commands wait for its machine. Raft never answers them.
func TestUnansweredCommandsHoldUpNoCluster(t *testing.T) {
	rn, leader := wordsRunner(t, newWords), plan.Named(plan.Leader)
	set := step{kind: command, data: []byte("a"), gap: time.Second}
	steps := []step{{kind: wait, gap: electionWait}, {kind: inject, fault: &plan.Fault{Kind: plan.Clock, Nodes: leader, Skew: clockJump}}}
	steps = append(append(steps, slices.Repeat([]step{set}, 20)...), step{kind: inject, fault: &plan.Fault{Kind: plan.Restart, Nodes: leader}})
	if job, ok := ownJob(); ok { // goroutines wait for raft forever, so the bubble needs a process of its own
		bubble(func() {
			began := time.Now()
			c := rn.runCluster(scenario{replicas: 3, steps: steps})
			verdict{Text: fmt.Sprint(c.timedOut, len(c.acked) < len(c.log), time.Since(began) < raftTimeout)}.write(job.File)
			os.Exit(0)
		})
	}
	if v := rn.inVirtualTime(childJob{Part: clusterPart}); v.Text != "false true true" {
		t.Errorf("late, some unanswered, soon over: %s%s", v.Text, v.Unfinished)
	}
}

// freshWords answers whether a command is fresh.
type freshWords struct{ words }

func (m *freshWords) Apply(l *raft.Log) any {
	m.words.Apply(l)
	return time.Since(l.AppendedAt) < 20*time.Millisecond // on the leader only
}

func TestFindingWithoutAFaultBlamesNone(t *testing.T) {
	v, inexact := clustersOnly(t, func(testing.TB) raft.FSM { return new(freshWords) }, 1)
	requireExact(t, inexact)
	if !strings.Contains(v.Text, "No fault is needed") {
		t.Errorf("the report blames a fault:\n%s", v.Text)
	}
}
