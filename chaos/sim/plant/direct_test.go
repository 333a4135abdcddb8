package plant

import (
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
)

// controls are seams for the tests of this file, by name.
var controls = map[string]func() *sim.Seams{
	"follower-acks-early": earlyAcks(2),
	"all-ack-early":       earlyAcks(0),
	"volatile-votes":      volatileVotes,
	"unsynced-folder":     noFolderSync,
	"unsynced-files":      noFileSync,
	"timeouts-refused":    timeoutsRefused,
	"compacts-ahead":      logs(0, func(_ int, under raft.LogStore) raft.LogStore { return compactsAhead{under} }),
	"late-capture": func() *sim.Seams {
		return &sim.Seams{Machine: func(_ int, under node.Machine) node.Machine { return lateCapture{under} }}
	},
	"stop-ignored": func() *sim.Seams {
		return &sim.Seams{Machine: func(_ int, under node.Machine) node.Machine { return stopIgnorer{under} }}
	},
	"early-omission": checkpointBug(changeStateTable(func(t *fsm.StateTable) {
		if t.Round < 20 { // no replica keeps such a checkpoint until the end
			t.Sessions = nil
		}
	})),
}

// compactsAhead is a log whose compaction keeps only the last entry.
type compactsAhead struct{ raft.LogStore }

func (c compactsAhead) DeleteRange(low, high uint64) error {
	last, err := c.LastIndex()
	if err != nil {
		return err
	}
	return c.LogStore.DeleteRange(low, max(high, last-1))
}

// lateCapture is a state machine whose captured state changes with later rounds.
type lateCapture struct{ node.Machine }

func (l lateCapture) Snapshot() (raft.FSMSnapshot, error) { return l, nil }
func (l lateCapture) Release()                            {}

func (l lateCapture) Persist(sink raft.SnapshotSink) error {
	captured, err := l.Machine.Snapshot()
	if err != nil {
		return err
	}
	defer captured.Release()
	return captured.Persist(sink)
}

// stopIgnorer is a state machine that starts a canister when it is asked to stop it.
type stopIgnorer struct{ node.Machine }

func (s stopIgnorer) Apply(e *raft.Log) any {
	round, err := fsm.DecodeRound(e.Data)
	if err != nil {
		return err
	}
	for i := range round.Messages {
		if m := &round.Messages[i]; m.Kind == fsm.KindStop {
			m.Kind = fsm.KindStart
		}
	}
	changed := *e
	if changed.Data, err = round.Encode(); err != nil {
		return err
	}
	return s.Machine.Apply(&changed)
}

// All replicas have the bug, so their roots agree. The run without it also replays a recorded log.
func TestOperatorJudgesReplies(t *testing.T) {
	const crash = "at 2s for 500ms crash nodes=leader\n"
	pool := testPool(t)
	header := strings.NewReplacer("run=3s", "run=20s", "clients=4 rate=30", "clients=1 rate=1 answers=all").Replace(shortHeader)
	if v := runShort(t, pool, "stop-ignored", header, crash); v.Leading != "inspection" {
		t.Error("with the bug:", v.Sentence)
	}
	replayed := func(header string) uint64 {
		v := runShort(t, pool, "", header, crash)
		if v.Judgement != verdict.Agreed {
			t.Error("without the bug:", v.Sentence)
		}
		i := slices.IndexFunc(v.Findings, func(f check.Finding) bool { return f.Checker == "replay-equivalence" })
		return v.Findings[i].Checked
	}
	replayed(header)
	without, with := strings.Replace(header, " answers=all", "", 1), strings.Replace(header, "=all", "=recorded", 1)
	if extra := replayed(with) - replayed(without); extra < 200 || extra > 400 {
		t.Errorf("answers=recorded replays %d more rounds, want those of one log", extra)
	}
}

// shortHeader is the header of a short plan with a few checkpoints.
const shortHeader = `time run=3s quiet=8s window=1s
cluster election=300ms
replica 1 checkpoint=16 trailing=4
replica 2 checkpoint=16 trailing=4
replica 3 checkpoint=16 trailing=4
workload name=small clients=4 rate=30
`

// runShort runs a plan with the named seams, or with none, and returns its verdict.
func runShort(t *testing.T, pool *sim.Pool, seams, header, faults string) check.Verdict {
	t.Helper()
	p, err := Plant{Name: seams, shape: header, faults: faults}.Plan(1)
	if err != nil {
		t.Fatal(err)
	}
	o := pool.Run(t.Context(), sim.Job{Plan: p, Plant: seams})
	if o.Err != nil {
		t.Fatal(o.Err)
	}
	return o.Result.Verdict
}

func TestMissingSyncsAreFoundWithoutAPowerLoss(t *testing.T) {
	pool := testPool(t)
	for seams, want := range map[string]string{
		"follower-acks-early": "before it has synced it",
		"all-ack-early":       "before it has synced it",
		"volatile-votes":      "before it has synced that",
		"unsynced-folder":     "publishes the checkpoint",
		"unsynced-files":      "publishes the checkpoint",
	} {
		v := runShort(t, pool, seams, shortHeader, "at 1s transfer to=1\nat 2s transfer to=2\n")
		if v.Leading != durability || !strings.Contains(v.Sentence, want) {
			t.Errorf("%s: want a violation of durability with %q, got %s", seams, want, v.Sentence)
		}
	}
}

// A replica cannot know that its disk lies, and a removed replica does not count towards a majority.
func TestDurabilityHoldsWithLyingDisksAndFewerVoters(t *testing.T) {
	v := runShort(t, testPool(t), "", shortHeader,
		"at 100ms for 1s lying-disk nodes=2\nat 2s for 800ms members nodes=follower mode=remove\n")
	for _, f := range v.Findings {
		if f.Checker == durability && (f.State != check.Held || f.Checked == 0) {
			t.Errorf("durability is %s after %d steps: %s", f.State, f.Checked, v.Sentence)
		}
	}
}

func TestBadCheckpointIsFoundWithoutARestart(t *testing.T) {
	v := runShort(t, testPool(t), "early-omission", shortHeader, "")
	if v.Leading != "replay-equivalence" || !strings.Contains(v.Sentence, "checkpoint of round 16 fails") {
		t.Error(v.Sentence)
	}
}

func TestRoundsRunDuringACheckpointDelay(t *testing.T) {
	pool := testPool(t)
	delayed := strings.Replace(shortHeader, "cluster ", "cluster checkpoint-delay=300ms ", 1)
	if v := runShort(t, pool, "late-capture", delayed, ""); v.Leading != "checkpoint-truth" {
		t.Error("with the bug:", v.Sentence)
	}
	if v := runShort(t, pool, "compacts-ahead", delayed, ""); !strings.Contains(v.Sentence, "no synced checkpoint covers") {
		t.Error("with compaction beyond the checkpoint:", v.Sentence)
	}
	if v := runShort(t, pool, "", delayed, ""); v.Judgement != verdict.Agreed {
		t.Error("without the bug:", v.Sentence)
	}
}

// The plan's ordinary clients send no queries, and the old leader learns of its successor 100 ms late.
func TestBurstsReachADeposedLeader(t *testing.T) {
	const handover = "at 1s for 500ms delay nodes=followers to=leader delay=100ms\nat 1.1s transfer to=1\n"
	pool := testPool(t)
	bursts := strings.Replace(shortHeader, "workload ", "workload burst=8 ", 1)
	if v := runShort(t, pool, "stale-read", bursts, handover); v.Leading != "linearizability" {
		t.Error("with the bug:", v.Sentence)
	}
	if v := runShort(t, pool, "", bursts, handover); v.Judgement != verdict.Agreed {
		t.Error("without the bug:", v.Sentence)
	}
}
