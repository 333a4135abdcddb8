//go:build unix

package chaos

import (
	"errors"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
)

// runWithShortTimeout is Run without its timeout of half a minute. It also returns the report's verdict.
func runWithShortTimeout(t *testing.T, c RunConfig) (*Verdict, check.Verdict) {
	t.Helper()
	t.Setenv("TMPDIR", t.TempDir())
	c.Every, c.Report = time.Second, filepath.Join(t.TempDir(), "report")
	r := &run{RunConfig: c, ctx: t.Context(), timeout: time.Second}
	v, err := r.run()
	if err == nil {
		_ = syscall.Kill(r.cluster.Process(2).PID, syscall.SIGCONT) // or its end is waited for in vain
	}
	if err := errors.Join(err, r.close(nil)); err != nil {
		t.Fatal(err)
	}
	l, err := report.Load(c.Report)
	if err != nil {
		t.Fatal(err)
	}
	return v, check.Judge(t.Context(), l.Log, check.Config{})
}

// A frozen replica is not reported as diverged.
func TestFrozenReplicaLeavesARunUndecided(t *testing.T) {
	c := runConfig(t, "well")
	var cluster *localcluster.Cluster
	c.Started = func(started *localcluster.Cluster) { cluster = started }
	c.Ready = func(Equipment) {
		if err := syscall.Kill(cluster.Process(2).PID, syscall.SIGSTOP); err != nil {
			t.Error(err)
		}
	}
	c.Rounds, c.Duration, c.Clients = 20, time.Minute, 1
	v, reported := runWithShortTimeout(t, c)
	if v.Judgement != verdict.Undecided || !strings.Contains(v.Sentence, "n3") {
		t.Error(v.Sentence)
	}
	if reported.Judgement != verdict.Undecided || !strings.Contains(reported.Sentence, "n3 at round") {
		t.Errorf("the report: %s", reported.Sentence)
	}
}

// A run that waits for rounds ends when none come: here the canister lets no message into a round.
func TestRunWithoutRoundsEnds(t *testing.T) {
	c := runConfig(t, "well")
	closed, err := workload.ParseModule("counter", []byte(`(module (func (export "canister_inspect_message")) (func (export "canister_update add")))`))
	if err != nil {
		t.Fatal(err)
	}
	c.Modules, c.Clients = []workload.Module{closed}, 1
	v, reported := runWithShortTimeout(t, c)
	if v.Judgement != verdict.Undecided || !strings.Contains(v.Sentence, "of 120 rounds, no round followed for 1s") ||
		reported.Judgement != verdict.Undecided {
		t.Errorf("%s\nthe report: %s", v.Sentence, reported.Sentence)
	}
}

// Excluding the rounds in progress gives the same counts as a run without them. So they cannot hide an older round that
// was never compared.
func TestRoundsUnderWayAreNotCounted(t *testing.T) {
	until := func(last ...fsm.RoundNumber) *Agreement {
		a := NewAgreement(AgreementConfig{Replicas: []string{"n1", "n2", "n3"}, From: 2})
		for i := range last {
			for round := fsm.RoundNumber(1); round <= last[i]; round++ {
				if i == 1 && round == 11 {
					a.Skip(i, round, round)
				} else if i == 0 || round != 5 {
					a.Report(i, att(round, 0))
				}
			}
		}
		return a
	}
	e := wellRun()
	e.Counts, e.UnderWay = until(14, 12, 10).countsUpTo(10), 4
	if want := until(10, 10, 10).Counts(); !reflect.DeepEqual(e.Counts, want) {
		t.Errorf("%+v, want %+v", e.Counts, want)
	}
	if v := Judge(e); !strings.HasPrefix(v.Sentence, "UNDECIDED: 1 of 8 rounds were reported by fewer than two") {
		t.Error(v.Sentence)
	}
}
