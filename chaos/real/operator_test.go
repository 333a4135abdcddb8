package real_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/real"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

const securedPlan = `lockstep-plan 1
seed 11
time run=700ms quiet=20s window=50ms
cluster election=300ms tls=on
replica 1 checkpoint=50 trailing=16
replica 2 checkpoint=50 trailing=16
replica 3 checkpoint=50 trailing=16
workload name=bank seed=11 clients=8 rate=200 queries=0.2 duplicates=0.2 sessions=0.2 streams=0.5
`

func agreed(t *testing.T, result real.Result) {
	t.Helper()
	if result.Verdict.Judgement != verdict.Agreed {
		t.Fatal(result.Verdict.Sentence)
	}
}

// A restore makes the cluster run other rounds under the same numbers, and ends the sessions after the backup. The
// restored cluster then loses a log.
func TestRestoreWithTLSAndStreams(t *testing.T) {
	t.Parallel()
	result, l := runStruck(t, securedPlan+`at 100ms backup nodes=follower
at 200ms restore
at 300ms for 100ms delete-log nodes=2
`, func(s real.Stepper) {
		s.AwaitRounds(40)
		if plain, noToken := s.Status(false), s.Status(true); plain == http.StatusOK || noToken != http.StatusUnauthorized {
			t.Errorf("a request without TLS gets status %d, and one without a token %d", plain, noToken)
		}
	})
	agreed(t, result)
	if result.Streamed == 0 || !strings.Contains(result.Verdict.Sentence, "1 restore rolled back") {
		t.Errorf("%d calls on streams; %s", result.Streamed, result.Verdict.Sentence)
	}
	at := slices.IndexFunc(l.Events, func(e history.Event) bool { return e.Kind == history.RolledBack })
	backup, before, after := l.Events[at], l.Events[:at], l.Events[at:]
	next := func(e history.Event) bool { return e.Kind == history.Applied && e.Round == backup.Round+1 }
	if i, j := slices.IndexFunc(before, next), slices.IndexFunc(after, next); i < 0 || j < 0 || before[i].Root == after[j].Root {
		t.Errorf("round %d did not run twice with different roots", backup.Round+1)
	}
	for what, is := range map[string]func(history.Event) bool{
		"an expired session": func(e history.Event) bool { return strings.HasPrefix(e.Text, "session-expired") },
		"a new session":      func(e history.Event) bool { return e.Kind == history.Returned && e.Session > 1<<40 },
		"a start without a log": func(e history.Event) bool {
			return e.Kind == history.Started && e.Node == 2 && e.Index == 0 || e.Kind == history.Installed && e.Node == 2
		},
	} {
		if !slices.ContainsFunc(after, is) {
			t.Errorf("%s is missing after the restore", what)
		}
	}
	for _, row := range l.RootTable() {
		if !row.Agrees() {
			t.Errorf("the table of roots mixes the two rounds %d", row.Round)
		}
	}
}

// However long a restore takes, the faults after it wait for it, and keep their durations.
func TestThePlanWaitsForARestore(t *testing.T) {
	t.Parallel()
	text := strings.NewReplacer(" tls=on", "", "window=50ms", "window=1m", "name=bank", "name=small").Replace(securedPlan)
	result, l := runText(t, real.Options{}, text+"at 0s backup nodes=1,2,3\nat 0s restore\nat 0s for 300ms kill nodes=3\n")
	agreed(t, result)
	var order []uint32
	for _, e := range l.Events {
		if e.Kind == history.FaultBegin || e.Kind == history.FaultEnd {
			order = append(order, e.Fault)
		}
	}
	if result.Struck != 3 || !slices.Equal(order, []uint32{1, 1, 2, 2, 3, 3}) {
		t.Errorf("%d faults struck, and they began and ended in the order %v", result.Struck, order)
	}
}

// Each change takes a vote and gives it back. Links to a member that was added again still have their faults.
func TestMembersChange(t *testing.T) {
	t.Parallel()
	result, l := runStruck(t, strings.Replace(securedPlan, "name=bank", "name=small", 1)+`at 0s for 50ms members nodes=1 mode=remove
at 150ms for 50ms members nodes=2 mode=replace
at 300ms for 50ms members nodes=3 mode=demote
at 450ms for 50ms members nodes=1 mode=replace
at 600ms for 50ms delay nodes=all to=1 delay=1ms
`, nil)
	agreed(t, result)
	var voters []string
	empty := 0
	for _, e := range l.Events {
		if e.Kind == history.Configured {
			voters = append(voters, e.Text)
		}
		if e.Kind == history.Started && e.Index == 0 {
			empty++
		}
	}
	if got, want := strings.Join(voters, " "), "2,3 1,2,3 1,3 1,2,3 1,2 1,2,3 2,3 1,2,3"; got != want || empty != 5 {
		t.Errorf("the voters were %s, want %s; %d starts with an empty folder, want 5", got, want, empty)
	}
}

func TestDrawnPlansUseEverything(t *testing.T) {
	used := map[string]int{}
	for seed := range uint64(100) {
		shape := plan.Shape{Replicas: 3, Time: plan.Time{Run: 5 * time.Second, Window: 400 * time.Millisecond}}
		text := real.Draw(seed, shape).String()
		for _, word := range []string{"tls=on", "streams=", "sessions=", " members ", " delete-log ", " restore\n",
			"library=", "inspections=", " part=", "trailing=1 "} {
			used[word] += min(strings.Count(text, word), 1)
		}
		shape.Command = true
		if p := real.Draw(seed, shape); p.Cluster.TLS || strings.Contains(p.String(), " restore\n") {
			t.Fatalf("a plan for a command has TLS or a restore:\n%s", p)
		}
	}
	for word, plans := range used {
		if plans < 15 || plans > 85 {
			t.Errorf("%d of 100 plans have %q", plans, word)
		}
	}
}
