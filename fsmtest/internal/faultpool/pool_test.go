package faultpool

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

func writes(n int) (points []session.Point) {
	for i := range n {
		points = append(points, session.Point{Verb: sandbox.Write, Nth: i + 1})
	}
	return points
}

// poolOf returns the pool of a machine whose start and entries make so many writes. Only its last entry is a "rare" one.
func poolOf(inStart, inEntry int) *Pool {
	log := &Log{Kinds: append(slices.Repeat([]string{"common"}, 99), "rare")}
	log.Entries = make([]protocol.Entry, len(log.Kinds))

	p := New(1)
	p.Add(Trial{Log: log, Script: log.Script, In: check.InStart}, writes(inStart))
	for at := range log.Entries {
		s := check.Script{Entries: log.Entries, DelayedAt: at + 1}
		p.Add(Trial{Log: log, Script: s, In: check.InApply}, writes(inEntry))
	}
	return p
}

func take(p *Pool, n int) (trials []Trial) {
	for range n {
		if t, ok := p.Next(); ok {
			trials = append(trials, t)
		}
	}
	return trials
}

func TestRareEntriesAreKilledEarlyWithBothEndings(t *testing.T) {
	trials := take(poolOf(500, 2), 16)
	for _, at := range append(writes(2), session.Point{}) {
		for _, restarts := range []bool{false, true} {
			if !slices.ContainsFunc(trials, func(t Trial) bool {
				return t.kind() == "rare" && t.At == at && t.RestartsLater == restarts && !t.FailsWrite
			}) {
				t.Errorf("no kill at %v with RestartsLater %v", at, restarts)
			}
		}
	}
}

func TestTrialsFitTheirChecksAndRepeat(t *testing.T) {
	trials := take(poolOf(3, 2), 300)
	for _, trial := range trials {
		if !(check.Plan{Fault: trial.Fault}).Check().Fits(trial.Script) || trial.Script.Commands() == 0 {
			t.Fatalf("%+v does not fit its script", trial.Fault)
		}
	}
	if len(trials) != 300 || !reflect.DeepEqual(trials, take(poolOf(3, 2), 300)) {
		t.Error("one seed does not give the same 300 trials")
	}
}

func TestMachinesInMemoryCostLittle(t *testing.T) {
	for inStart, want := range []int{0, 4 * endingsPerPoint} {
		p := poolOf(inStart, 0)
		if got := len(take(p, 100)); got != want || p.HasWork() {
			t.Errorf("%d writes at the start: got %d trials, want %d and no more work", inStart, got, want)
		}
	}
}

func TestFailingWritesEnd(t *testing.T) {
	p, fails := poolOf(0, 2), func(t Trial) bool { return t.FailsWrite }
	before := slices.ContainsFunc(take(p, 20), fails)
	p.EndFailingWrites()
	if after := slices.ContainsFunc(take(p, 20), fails); !before || after {
		t.Errorf("writes fail before: %v, and after: %v", before, after)
	}
}

// withCuts adds an entry whose write crosses three page ends, of which one is beyond its file.
func withCuts(p *Pool) *Pool {
	log := &Log{Kinds: []string{"common"}, Entries: make([]protocol.Entry, 1), DelayedAt: 1}
	for range maxCutTries {
		p.AddCuts(Trial{Log: log, Script: log.Script, In: check.InApply},
			[]session.LongWrite{{At: writes(1)[0], OnKill: 3, OnFullDisk: 1}})
	}
	return p
}

func TestCutsLeaveTheOtherTrialsAlone(t *testing.T) {
	p, plain := withCuts(poolOf(3, 2)), poolOf(3, 2)
	got := map[string]bool{}
	for range 2 * maxCutTries {
		cut, _ := p.NextCut()
		got[fmt.Sprint(cut.FailsWrite, cut.PageEnd)] = true
		p.AddRecovery(cut, writes(2))
		if !reflect.DeepEqual(take(p, 3), take(plain, 3)) {
			t.Fatal("the cuts have changed another trial")
		}
	}

	want := []string{"false 1", "false 2", "false 3", "true 1"}
	if _, hasMore := p.NextCut(); hasMore || !slices.Equal(slices.Sorted(maps.Keys(got)), want) {
		t.Errorf("got the cuts %v (more: %v), want only %q", got, hasMore, want)
	}
}

func TestASavedCutPrefersCuts(t *testing.T) {
	p := withCuts(poolOf(3, 2))
	p.Prefer(check.Fault{In: check.InApply, PageEnd: 1})
	if got, _ := p.Next(); got.PageEnd == 0 || got.FailsWrite {
		t.Errorf("got %+v, want a kill with a cut", got.Fault)
	}
}

func TestLogsWithNewGoalsComeFirst(t *testing.T) {
	p := New(1)
	for _, name := range []string{"a", "abc", "d", "b", "c"} {
		log := &Log{Name: name, Goals: map[int]bool{}}
		for _, goal := range name {
			log.Goals[int(goal)] = true
		}
		p.Offer(log)
	}

	var got []string
	for log := p.NextLog(); log != nil; log = p.NextLog() {
		got = append(got, log.Name)
	}
	if want := []string{"abc", "d", "c"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFirstChangeIsAPointUnlessItIsRedundant(t *testing.T) {
	for _, c := range []struct {
		in   check.Call
		verb sandbox.Verb
		want int
	}{
		{in: check.InRestart, verb: sandbox.Remove, want: 1},
		{in: check.InRestart, verb: sandbox.Commit, want: 2},
		{in: check.InSnapshot, verb: sandbox.Remove, want: 2},
	} {
		p := New(1)
		p.Add(Trial{In: c.in}, []session.Point{{Verb: c.verb, Nth: 1}})
		if _, got := p.Coverage(); got != c.want {
			t.Errorf("%+v: got %d points", c, got)
		}
	}
}
