package fsm

import (
	"math"
	"testing"
	"time"
)

// callingHeartbeat is a heartbeat that makes a one-way call of a method that the management canister lacks.
const callingHeartbeat = `
(func (export "canister_heartbeat")
  (i32.store8 (i32.const 60000) (i32.const 0x78))
  (call $call_new (i32.const 0) (i32.const 0) (i32.const 60000) (i32.const 1)
    (i32.const -1) (i32.const 0) (i32.const -1) (i32.const 0))
  (drop (call $call_perform)))`

// beating returns a replica under the given rules whose canister "heart" has the given heartbeat.
func beating(t *testing.T, rules Rules, code string) *replica {
	r := puppetsUnder(t, rules, "a")
	wantStatus(t, r.one(install2(t, KindInstall, "heart", code)), StatusReplied)
	return r
}

func (r *replica) wantBeats(want uint64) {
	r.t.Helper()
	if got := uint64(r.count("heart")) / 1000; got != want {
		r.t.Fatalf("%d heartbeats, want %d", got, want)
	}
}

func TestHeartbeat_WakesAnIdleLeaderFromRules5On(t *testing.T) {
	const second = int64(time.Second)
	r := beating(t, Rules4, heartbeat)
	r.wantTimerAt(0)
	r.apply(&Round{})
	r.wantBeats(1)

	r.moveTo(Rules5) // this round begins under Rules4
	r.wantBeats(2)
	r.one(Message{Kind: KindOpenSession})
	r.wantTimerAt(second)
	r.apply(&Round{Time: second - 1})
	r.wantBeats(2)
	r = r.restored(r.cfg)
	r.wantTimerAt(second)
	r.apply(&Round{Time: second})
	r.wantBeats(3)
	r.wantTimerAt(2 * second)

	r.apply(&Round{Time: 100*second + 7}) // missed heartbeats are not made up for
	r.wantBeats(4)
	r.wantTimerAt(101 * second)
	r.one(run("a", timer(100*second+500)+reply("")))
	r.wantBeats(5)
	r.wantTimerAt(100*second + 500)

	r.apply(&Round{Time: math.MaxInt64 - 5})
	r.wantTimerAt(0)
}

func TestHeartbeat_OtherClustersStaySilent(t *testing.T) {
	for name, silence := range map[string]func(*replica){
		"stopped":           func(r *replica) { r.one(change(KindStop, "heart")) },
		"upgraded":          func(r *replica) { r.one(install2(r.t, KindUpgrade, "heart", "")) },
		"HeartbeatRounds=0": func(r *replica) { r.state.Limits.HeartbeatRounds = 0; r.apply(&Round{}) },
	} {
		t.Run(name, func(t *testing.T) {
			r := beating(t, Rules5, heartbeat)
			r.wantTimerAt(int64(time.Second))
			silence(r)
			r.wantTimerAt(0)
		})
	}
}

func TestHeartbeat_LimitSetsThePeriod(t *testing.T) {
	r := beating(t, Rules5, heartbeat)
	r.state.Limits.HeartbeatRounds = 3
	for range 9 {
		r.after(time.Second)
	}
	r.wantBeats(3)
	r.wantTimerAt(int64(12 * time.Second))
	for range 9 {
		r.one(run("a", reply("")))
	}
	r.wantBeats(6)
}

func TestHeartbeat_RunsInEveryRoundWhileAClientWaits(t *testing.T) {
	r := beating(t, Rules5, heartbeat)
	first := r.state.Round
	wantStatus(t, r.one(run("a", ask(1, ask(1, reply("late"))))), StatusPending)
	r.rest()
	rounds := uint64(r.state.Round - first)
	if r.apply(&Round{}); rounds < 5 {
		t.Fatalf("the call took %d rounds", rounds)
	}
	r.wantBeats(rounds)
}

func TestHeartbeat_ThatCallsLetsTheClusterRest(t *testing.T) {
	for rules, rests := range map[Rules]bool{Rules4: false, Rules5: true} {
		r := beating(t, rules, callingHeartbeat)
		if r.after(time.Second); !r.HasWork() {
			t.Fatal("the heartbeat made no call")
		}
		for range 10 {
			r.apply(&Round{})
		}
		if r.HasWork() == rests {
			t.Errorf("rule set %d: work after ten rounds: %t", rules, !rests)
		}
	}
}
