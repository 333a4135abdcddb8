package propertymonitor

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
)

// fake is a cluster with one canister, whose state is a function of the time since the start.
type fake struct {
	answer    func(now time.Duration) fsm.Result
	busyUntil time.Duration
	timer     func(now time.Duration) time.Duration // when it is due next; 0 for none
	heartbeat bool
	simulated bool
	moving    bool // each query reads a newer round
	down      bool

	began   time.Time
	skipped time.Duration
	round   fsm.RoundNumber
}

func (f *fake) now() time.Duration { return time.Since(f.began) + f.skipped }

func (f *fake) Query(context.Context, fsm.Query) (fsm.Result, error) {
	if f.down {
		return fsm.Result{}, errors.New("no leader")
	}
	if f.moving {
		f.round++
	}
	r := f.answer(f.now())
	r.Round = f.round
	return r, nil
}

func (f *fake) Step(context.Context) (fsm.MachineStatus, error) {
	f.round++
	c := fsm.CanisterStatus{Name: "app", Life: fsm.Running, Heartbeat: f.heartbeat}
	if f.now() < f.busyUntil {
		c.Outstanding = 1
	}
	if f.timer != nil {
		c.Timer = uint64(f.timer(f.now()))
	}
	return fsm.MachineStatus{Round: f.round, Time: int64(f.now()),
		Canisters: []fsm.CanisterStatus{c}}, nil
}

func (f *fake) Skip(d time.Duration) bool {
	if f.simulated {
		f.skipped += d
	}
	return f.simulated
}

var (
	yes     = fsm.Result{Status: fsm.StatusReplied, Reply: []byte{1}}
	no      = fsm.Result{Status: fsm.StatusReplied, Reply: []byte{0}}
	noFuel  = fsm.Result{Status: fsm.StatusOutOfFuel}
	stopped = fsm.Result{Status: fsm.StatusRefused, Text: "it is stopped"}
)

// turns answers first until a time, and then later.
func turns(first fsm.Result, at time.Duration, later fsm.Result) func(time.Duration) fsm.Result {
	return func(now time.Duration) fsm.Result {
		if now < at {
			return first
		}
		return later
	}
}

func always(r fsm.Result) func(time.Duration) fsm.Result { return turns(r, 0, r) }

func once(at time.Duration) func(time.Duration) time.Duration {
	return func(now time.Duration) time.Duration {
		if now < at {
			return at
		}
		return 0
	}
}

func everySecond(now time.Duration) time.Duration { return now + time.Second }

// judge samples at the start, finishes a second later, and returns the checker's finding.
func judge(t *testing.T, set appproperty.Set, f *fake, finish bool) check.Finding {
	f.began = time.Now()
	suite := check.New(check.Config{Header: history.Header{Replicas: 1}})
	m := New([]workload.Module{{Name: "app", Properties: set}}, func(e history.Event) {
		if err := e.Validate(); err != nil {
			t.Error(err)
		}
		suite.Observe(&e)
	})
	m.Sample(t.Context(), f.Query)
	if time.Sleep(time.Second); finish {
		m.Finish(t.Context(), f)
	}
	findings := suite.Finish(t.Context()).Findings
	return findings[slices.IndexFunc(findings, func(f check.Finding) bool { return f.Checker == check.Properties })]
}

func TestMonitor(t *testing.T) {
	invariant := appproperty.Set{Invariants: []string{"invariant_x"}}
	atRest := appproperty.Set{AtRest: []string{"at_rest_x"}}
	const second, week = time.Second, 7 * 24 * time.Hour
	for _, c := range []struct {
		name    string
		set     appproperty.Set
		cluster fake
		state   check.State
		reason  string
	}{
		{"no properties", appproperty.Set{}, fake{}, check.Unseen, "not judged"},
		{"true", invariant, fake{answer: always(yes)}, check.Held, ""},
		{"false for a moment", invariant, fake{answer: turns(no, second, yes)},
			check.Broken, "app.invariant_x is false"},
		{"false at the end", invariant, fake{answer: turns(yes, second, no)}, check.Broken, "is false"},
		{"always stopped", invariant, fake{answer: always(stopped)}, check.Open, "it is stopped"},
		{"stopped at the end", invariant, fake{answer: turns(yes, second, stopped)}, check.Held, ""},
		{"too costly at the end", invariant, fake{answer: turns(yes, second, noFuel)}, check.Open, "out of fuel"},
		{"cluster is down", invariant, fake{down: true}, check.Open, "no leader"},

		{"false only during calls", atRest, fake{answer: turns(no, 3*second, yes), busyUntil: 3 * second},
			check.Held, ""},
		{"true only during calls", atRest, fake{answer: turns(yes, 3*second, no), busyUntil: 3 * second},
			check.Broken, "app.at_rest_x is false"},
		{"calls never end", atRest, fake{answer: always(no), busyUntil: week}, check.Open, "calls under way"},
		{"answers of other rounds", atRest, fake{answer: always(no), moving: true}, check.Open, "did not stay at rest"},
		{"stopped at rest", atRest, fake{answer: always(stopped)}, check.Open, "it is stopped"},
		{"a timer repairs it", atRest, fake{answer: turns(no, 5*second, yes), timer: once(5 * second)}, check.Held, ""},
		{"a timer does not", atRest, fake{answer: always(no), timer: once(5 * second)}, check.Broken, "is false"},
		{"a heartbeat repairs it", atRest, fake{answer: turns(no, 5*second, yes), heartbeat: true}, check.Held, ""},
		{"a distant timer", atRest, fake{answer: turns(no, week, yes), timer: once(week)},
			check.Open, "the timer of app"},
		{"a distant timer, simulated", atRest, fake{answer: turns(no, week, yes), timer: once(week), simulated: true},
			check.Held, ""},
		{"an interval and a distant deadline", atRest,
			fake{answer: turns(no, 50*week, yes), timer: everySecond, simulated: true}, check.Held, ""},
		{"an interval that never helps", atRest, fake{answer: always(no), timer: everySecond, simulated: true},
			check.Broken, "is false"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if f := judge(t, c.set, &c.cluster, true); f.State != c.state || !strings.Contains(f.Reason, c.reason) {
					t.Errorf("got %s (%s), want %s (%s)", f.State, f.Reason, c.state, c.reason)
				}
			})
		})
	}
}

func TestMonitor_UnfinishedRunIsUndecided(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := judge(t, appproperty.Set{Invariants: []string{"invariant_x"}}, &fake{answer: always(yes)}, false)
		if f.State != check.Open {
			t.Errorf("got %s, want %s", f.State, check.Open)
		}
	})
}
