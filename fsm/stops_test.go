package fsm

import (
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
)

// selfStopping returns a replica whose canister a waits for its own stop, and the pending message that made it ask. The
// canister then replies the reject code.
func selfStopping(t *testing.T, rules Rules) (*replica, Ref) {
	r := puppetsUnder(t, rules, "a")
	controllers := `controllers = opt vec { principal "2vxsx-fae"; ` + principalText(canister.Principal(1)) + " }"
	wantStatus(t, r.set(1, controllers), StatusReplied)
	pending := r.one(run("a", attach(7)+managing(t, "stop_canister", id(1), replyCode)))
	wantStatus(t, pending, StatusPending)
	return r, pending.Ref
}

func (r *replica) wantTimerAt(want int64) {
	r.t.Helper()
	if at, set := r.NextTimer(); at != want || set != (want != 0) || r.HasWork() {
		r.t.Fatalf("next timer at %d, work %t; want %d and none", at, r.HasWork(), want)
	}
}

func TestStop_TimesOut(t *testing.T) {
	r, own := selfStopping(t, Rules5)
	deadline := r.state.Time + int64(5*time.Minute)
	later := r.apply(&Round{Time: int64(time.Minute), Messages: []Message{change(KindStop, "a")}}).Results[0]
	r = r.restored(r.cfg)
	r.apply(&Round{Time: deadline - 1})
	r.wantTimerAt(deadline)
	r.apply(&Round{Time: deadline})
	if life := r.state.canister(1).Life; life != Stopping {
		t.Errorf("the canister is %s after the timeout", life)
	}
	// The callback ends the canister's last call, so the later request succeeds.
	done := r.rest()
	if len(done) != 2 || done[0].Ref != own || done[1].Ref != later.Ref {
		t.Fatalf("completed %+v", done)
	}
	wantNumber(t, done[0].Result, codeTransient)
	wantStatus(t, done[1].Result, StatusReplied)
	r.wantTimerAt(0)
	r.wantCycles(0, 0)
}

func TestStop_TimesOutForClientsAfterTheMoveToRules5(t *testing.T) {
	r, _ := selfStopping(t, Rules4)
	byAgent := r.asRequest("stop", "")
	byAgent.Canister, byAgent.Method = ManagementCanister, "stop_canister"
	byAgent.Arg = candidArg(t, "stop_canister", "(record { "+id(1)+" })")
	r.apply(&Round{Messages: []Message{byAgent, change(KindStop, "a")}})
	if done := r.apply(&Round{Time: int64(time.Hour)}).Completed; len(done) > 0 {
		t.Fatalf("completed under rule set 4: %+v", done)
	}
	r.wantTimerAt(0)
	r.moveTo(Rules5)
	deadline := r.state.Time + int64(5*time.Minute)
	r.wantTimerAt(deadline)
	done := r.apply(&Round{Time: deadline}).Completed
	if len(done) != 2 {
		t.Fatalf("completed %+v", done)
	}
	for _, got := range []Result{done[0].Result, done[1].Result, r.state.requests.get(requestID("stop")).Result} {
		wantRejected(t, got, codeTransient, "Stop canister request timed out")
	}
	r.restored(r.cfg).rest()
}

func TestStop_LeavesNoDeadlineOnceAnswered(t *testing.T) {
	r, _ := selfStopping(t, Rules5)
	r.one(change(KindStart, "a"))
	r.rest()
	r.wantTimerAt(0)
	r.apply(&Round{Messages: []Message{change(KindStop, "a"), change(KindDelete, "a")}})
	r.wantTimerAt(0)
}

func TestStop_TimesOutInAnExplorer(t *testing.T) {
	r, _ := selfStopping(t, Rules5)
	e := explored{NewExplorer(r.Machine), t}
	e.Wait(int64(5 * time.Minute))
	e.send(run("a", count))
	wantNumber(t, e.deliver(1, DeliverResponse, Steering{}), codeTransient)
}
