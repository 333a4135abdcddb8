package chaos

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/internal/replicahooks"
	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/node"
)

// counterWAT adds the bytes of its argument to a number in its memory and answers with it.
const counterWAT = `(module
  (import "ic0" "msg_arg_data_size" (func $size (result i32)))
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (memory 1)
  (func (export "canister_update add")
    (i32.store (i32.const 0) (i32.add (i32.load (i32.const 0)) (call $size)))
    (call $append (i32.const 0) (i32.const 4))
    (call $reply)))`

// realReplica runs a replica in a process of its own. In the mode "lie" n2's state machine gets longer arguments in one
// round, whether it leads or follows. That bug is invisible in the logs.
func realReplica(mode string, args []string) int {
	f := flag.NewFlagSet("replica", flag.ContinueOnError)
	var c node.Config
	f.StringVar(&c.ID, "id", "", "")
	f.StringVar(&c.ClusterID, "cluster-id", "", "")
	f.StringVar(&c.DataDir, "data", "", "")
	raftAddr, httpAddr := f.String("raft", "", ""), f.String("http", "", "")
	f.Bool("stop-with-stdin", true, "")
	f.Bool("tell-parent", false, "")
	f.Func("peer", "", func(text string) error {
		id, addresses, _ := strings.Cut(text, "=")
		r, h, _ := strings.Cut(addresses, ",")
		c.Peers = append(c.Peers, node.Peer{ID: id, Raft: r, HTTP: h})
		return nil
	})
	if err := f.Parse(args); err != nil {
		return localcluster.ExitUnusable
	}
	c.Peers = append(c.Peers, node.Peer{ID: c.ID, Raft: *raftAddr, HTTP: *httpAddr})
	c.CheckpointEvery = 50
	if mode == "full" {
		c.Wrap.Logs = func(inner raft.LogStore) raft.LogStore { return fullLog{inner} }
	}
	slices.SortFunc(c.Peers, func(a, b node.Peer) int { return strings.Compare(a.ID, b.ID) })
	teller, err := replicahooks.New(replicahooks.ReplicaConfig{Number: 1 + slices.IndexFunc(c.Peers, func(p node.Peer) bool { return p.ID == c.ID }),
		Replicas: len(c.Peers), Dir: c.DataDir, Peers: c.Peers}, os.NewFile(3, "events"))
	if err != nil {
		return localcluster.ExitUnusable
	}
	planted := c.Wrap.Logs
	c.Wrap = teller.Wrap()
	if wrapped := c.Wrap.Machine; mode == "slow" {
		c.Wrap.Machine = func(inner node.Machine) node.Machine { return slowToWrite{wrapped(inner)} }
	} else if mode == "lie" && c.ID == "n2" {
		c.Wrap.Machine = func(inner node.Machine) node.Machine { return wrapped(&lyingMachine{Machine: inner}) }
	}
	if journal := c.Wrap.Logs; planted != nil {
		c.Wrap.Logs = func(inner raft.LogStore) raft.LogStore { return journal(planted(inner)) }
	}
	terminated := make(chan os.Signal, 1)
	signal.Notify(terminated, syscall.SIGTERM)
	n, err := node.Start(c)
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		return localcluster.ExitUnusable
	}
	finish := teller.Follow(n)
	untilEnded(terminated)
	finish()
	if err := errors.Join(n.Err(), n.Stop()); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		return localcluster.ExitDiverged
	}
	return localcluster.ExitStopped
}

// errPlantedFull is the disk's error in the mode "full".
var errPlantedFull = &os.PathError{Op: "write", Path: "raft.db", Err: syscall.ENOSPC}

// lyingMachine changes the messages of one round.
type lyingMachine struct {
	node.Machine
	lied bool
}

func (l *lyingMachine) Apply(entry *raft.Log) any {
	round, err := fsm.DecodeRound(entry.Data)
	if l.lied || err != nil || entry.Index < 40 {
		return l.Machine.Apply(entry)
	}
	for m := range round.Messages {
		if round.Messages[m].Kind == fsm.KindUpdate {
			round.Messages[m].Arg = append(round.Messages[m].Arg, 'x')
			l.lied = true
		}
	}
	changed := *entry
	if changed.Data, err = round.Encode(); err != nil {
		return err
	}
	return l.Machine.Apply(&changed)
}

// slowToWrite is a machine whose checkpoints take longer than all rounds of a short run.
type slowToWrite struct{ node.Machine }

func (m slowToWrite) Snapshot() (raft.FSMSnapshot, error) {
	captured, err := m.Machine.Snapshot()
	return slowCapture{captured}, err
}

type slowCapture struct{ raft.FSMSnapshot }

func (c slowCapture) Persist(sink raft.SnapshotSink) error {
	time.Sleep(2 * time.Second)
	return c.FSMSnapshot.Persist(sink)
}

// fixedCall sends the same message every time.
type fixedCall struct{}

func (fixedCall) Next() workload.Message {
	return workload.Message{Canister: "counter", Method: "add", Arg: []byte("abc")}
}

func runConfig(t *testing.T, mode string) RunConfig {
	t.Helper()
	longtest.Require(t, "starts a cluster of processes")
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	counter, err := workload.ParseModule("counter", []byte(counterWAT))
	if err != nil {
		t.Fatal(err)
	}
	log := slog.New(slog.DiscardHandler)
	return RunConfig{
		Cluster: localcluster.ClusterConfig{Program: program, Args: []string{"replica", realReplicaFlag + mode},
			Log: log},
		Modules:  []workload.Module{counter},
		Messages: func(int) workload.Messages { return fixedCall{} },
		Clients:  3, Rounds: 120, Log: log,
	}
}

func TestRunAgrees(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	c := runConfig(t, "well")
	var folder string
	c.Started = func(cluster *localcluster.Cluster) { folder = cluster.Path() }
	v, err := Run(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	// the bootstrap entry has its own round
	if v.Judgement != verdict.Agreed || v.Rounds.Rounds < 120 || v.Rounds.Witnessed[3] != v.Rounds.Rounds ||
		v.Traffic.Updates["replied"] < 118 {
		t.Errorf("got %+v", v)
	}
	if _, err := os.Stat(folder); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the temporary folder is still there: %v", err)
	}
}

// Bootstrap and installation reach the limit of rounds before a slow client has sent anything.
func TestRunOfOneRoundMakesACall(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	c := runConfig(t, "well")
	c.Rounds, c.Messages = 1, func(int) workload.Messages {
		time.Sleep(time.Second)
		return fixedCall{}
	}
	if v, err := Run(t.Context(), c); err != nil || v.Judgement != verdict.Agreed {
		t.Errorf("got %+v, %v", v, err)
	}
}

// The rounds do not wait for a checkpoint, but the run's end does.
func TestRunEndsWithItsCheckpoints(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	c := runConfig(t, "slow")
	c.Rounds = 60 // a checkpoint is due after 50
	v, err := Run(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range v.Replicas {
		if r.Checkpoints == 0 {
			t.Errorf("%s took no checkpoint", r.Name)
		}
	}
}

// A plain run is a chaos run without faults. All checkers judge it, even if it continues in a folder with a history,
// and it writes their report on request.
func TestRunIsCheckedLikeAChaosRun(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	data := filepath.Join(t.TempDir(), "data")
	for range 2 {
		c := runConfig(t, "well")
		c.Cluster.Dir, c.Rounds, c.Report = data, 60, filepath.Join(t.TempDir(), "report")
		v, err := Run(t.Context(), c)
		if err != nil {
			t.Fatal(err)
		}
		if v.Judgement != verdict.Agreed {
			t.Errorf("got %s", v.Sentence)
		}
		for _, name := range []string{"root-agreement", "apply-order", "log-matching", "committed-kept", "exactly-once", "linearizability", "liveness"} {
			if i := slices.IndexFunc(v.Checks, func(f check.Finding) bool { return f.Checker == name }); i < 0 || v.Checks[i].State != check.Held || v.Checks[i].Checked == 0 {
				t.Errorf("%s has not held: %+v", name, v.Checks)
			}
		}
		l, err := report.Load(c.Report)
		if err != nil {
			t.Fatal(err)
		}
		if got := l.Log.Header.Canisters; !slices.Equal(got, []string{"counter"}) {
			t.Errorf("the report is of canisters %q", got)
		}
		if again := check.Judge(t.Context(), l.Log, check.Config{}); again.Judgement == verdict.Violation {
			t.Errorf("judged again: %s", again.Sentence)
		}
	}
}

// TestRunFindsALie plants a disagreement between real replicas.
func TestRunFindsALie(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	c := runConfig(t, "lie")
	c.Rounds = 1 << 40
	var folder string
	c.Started = func(cluster *localcluster.Cluster) { folder = cluster.Path() }
	v, err := Run(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	if v.Judgement != verdict.Disagreed || !strings.HasPrefix(v.Sentence, "DISAGREED: ") ||
		!strings.Contains(v.Sentence, "n2") {
		t.Errorf("got %s: %s", v.Judgement, v.Sentence)
	}
	if d := v.Disagreement; d != nil && (d.Round < 30 || d.Round > 100) {
		t.Errorf("the disagreement is at round %d, the lie was told a little after log index 40", d.Round)
	}
	if _, err := os.Stat(folder); err != nil {
		t.Errorf("the evidence is gone: %v", err)
	}
}

func TestRunEnds(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	t.Run("when it is stopped", func(t *testing.T) {
		c := runConfig(t, "well")
		stop := make(chan struct{})
		c.Stop, c.Rounds = stop, 0
		seen := 0
		c.Every = 1
		c.Progressed = func(p Progress) {
			if p.Compared > 20 && seen == 0 {
				seen++
				close(stop)
			}
		}
		v, err := Run(t.Context(), c)
		if err != nil || v.Judgement != verdict.Agreed {
			t.Errorf("got %+v, %v", v, err)
		}
	})
	t.Run("before it began", func(t *testing.T) {
		c := runConfig(t, "well")
		stop := make(chan struct{})
		c.Stop = stop
		close(stop)
		if _, err := Run(t.Context(), c); !errors.Is(err, ErrInterrupted) {
			t.Errorf("got %v", err)
		}
	})
	t.Run("at once", func(t *testing.T) {
		c := runConfig(t, "well")
		ctx, cancel := context.WithCancelCause(t.Context())
		why := errors.New("enough")
		c.Every = 1
		c.Progressed = func(Progress) { cancel(why) }
		if _, err := Run(ctx, c); !errors.Is(err, why) {
			t.Errorf("got %v", err)
		}
	})
	t.Run("when a replica cannot start", func(t *testing.T) {
		c := runConfig(t, "well")
		c.Cluster.Extra = []string{"--nonsense"}
		if _, err := Run(t.Context(), c); err == nil || !strings.Contains(err.Error(), "replica n") {
			t.Errorf("got %v", err)
		}
	})
}
