package proposal

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
)

func newTestSource() *Source {
	return &Source{App: &runner.App{Canister: new(runner.Canister)}, target: new(runner.Target),
		request: wire.Request{MaxWait: maxWait,
			Methods: []wire.Method{{Name: "a"}, {Name: "b"}}, Invariants: []string{"one", "two"},
			Tests: make([][]wire.Call, 3)}}
}

func TestAJobAvoidsWhatCrashes(t *testing.T) {
	s := newTestSource()
	j := s.NewJob(0, 1, 0)
	crash := func(c wire.Call) { j.avoidCrash(&wire.Failure{Method: c.Method, Sequences: [][]wire.Call{{c}}}) }

	crash(wire.Call{Time: int64(1000 * time.Hour)})
	for range maxMethodCrashes {
		crash(wire.Call{Method: "a"})
	}
	if r := j.request; len(r.Methods) != 1 || r.Methods[0].Name != "b" || r.MaxWait != time.Hour || j.Ended() {
		t.Errorf("the next request is %+v", r)
	}
	u := s.Summary([]*Job{j})
	if len(u.Limits) != 2 || u.Unchecked != 3 || !slices.Equal(u.Uncalled, []string{"a", "b"}) {
		t.Errorf("the summary is %+v", u)
	}

	for range maxCrashes {
		crash(wire.Call{Time: 1})
	}
	if !j.Ended() {
		t.Error("the job goes on crashing")
	}
}

// Otherwise each process would end at the same false failure, and hide all true ones.
func TestAJobGivesUpAPropertyThatNeverReplays(t *testing.T) {
	j := newTestSource().NewJob(0, 1, 0)
	for range maxFailedReplays {
		if len(j.request.Invariants) != 2 {
			t.Fatal("the property was given up early")
		}
		j.Settle(wire.Failure{Method: "one", Key: "one"}, false)
	}
	if !slices.Equal(j.request.Invariants, []string{"two"}) || !strings.Contains(j.limitations[0], "gave up one") {
		t.Errorf("the next request checks %q", j.request.Invariants)
	}
}

func TestTestsAndNewSamplesTakeTurns(t *testing.T) {
	j := newTestSource().NewJob(0, 1, 0)
	named := func(name string) []wire.Call { return []wire.Call{{Method: name}} }
	j.tests = [][]wire.Call{named("test1"), named("test2")}
	j.samples = []wire.Sample{{Feature: 1, Calls: named("new")}, {Feature: 1, Calls: named("known")},
		{Calls: named("random")}, {Calls: named("random")}}

	var got []string
	for calls, _ := j.Next(true); calls != nil; calls, _ = j.Next(true) {
		got = append(got, calls[0].Method)
	}
	if want := "test1 new test2 random random"; strings.Join(got, " ") != want {
		t.Errorf("got %q, want %s", got, want)
	}
}

func TestStatesThatANativeSearchCannotStartFrom(t *testing.T) {
	const wat = `(module (memory 1) (func (export "canister_update f")))`
	m, err := workload.ParseModule("app", []byte(wat))
	if err != nil {
		t.Fatal(err)
	}

	for want, cfg := range map[string]runner.Config{
		"--data": {Canisters: []runner.Canister{{Module: m, Restored: true}}},
		"--workload": {Canisters: []runner.Canister{{Module: m}},
			Messages: []workload.Message{{Canister: "app", Change: fsm.KindUpgrade}}},
	} {
		target, err := runner.NewTarget(cfg)
		if err == nil {
			_, err = newRequest(target, target.Apps[0])
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want a reason with %s", err, want)
		}
	}
}

func TestTestsAreProposedWithoutAProcess(t *testing.T) {
	s := newTestSource()
	s.request.Tests[0] = []wire.Call{{Method: "restore"}, {Method: "a"}}
	if calls, isTest := s.NewJob(0, 1, 0).Next(true); !isTest || len(calls) != 1 || !calls[0].Verbatim {
		t.Errorf("the first proposal is %+v", calls)
	}
}
