package fsm

import (
	"errors"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
)

// explored is an Explorer over the puppets a and b.
type explored struct {
	*Explorer
	t *testing.T
}

func explorePuppets(t *testing.T) explored {
	return explored{NewExplorer(puppets(t, "a", "b").Machine), t}
}

func (e explored) send(msg Message) Result {
	e.t.Helper()
	r, err := e.Send(msg, Steering{})
	if err != nil {
		e.t.Fatal(err)
	}
	return r.Result
}

// deliver lets call n of a proceed, and returns the result of the message that this completes, if any.
func (e explored) deliver(n uint64, d Delivery, s Steering) Result {
	e.t.Helper()
	r, err := e.Deliver(CallKey{1, n}, d, s)
	if err != nil {
		e.t.Fatal(err)
	}
	if len(r.Completed) == 0 {
		return Result{}
	}
	return r.Completed[0].Result
}

func (e explored) allows(n uint64, d Delivery) bool {
	status := e.Call(CallKey{1, n})
	return status.Allows(CallKey{1, n}, d)
}

func (e explored) wantCount(name string, want uint64) {
	e.t.Helper()
	r, err := e.Query(Query{Canister: name, Method: "count"}, 0)
	if err != nil {
		e.t.Fatal(err)
	}
	wantNumber(e.t, r, want)
}

func TestExplorerOrdersRequestsButNotResponses(t *testing.T) {
	e := explorePuppets(t)
	e.send(run("a", ask(2, reply("first"))))
	e.send(run("a", ask(2, reply("second"))))
	if e.allows(2, DeliverRequest) || e.allows(1, DeliverResponse) || e.allows(1, TimeOut) {
		t.Fatal("a request may overtake another, return before it has run, or time out without a deadline")
	}
	e.deliver(1, DeliverRequest, Steering{})
	e.deliver(2, DeliverRequest, Steering{})
	if e.allows(1, RejectRequest) {
		t.Fatal("a request that has run may be rejected")
	}
	wantReply(t, e.deliver(2, DeliverResponse, Steering{}), "second")
	wantReply(t, e.deliver(1, DeliverResponse, Steering{}), "first")
	if status := e.Call(CallKey{1, 1}); status.Waiting || status.Answered || len(e.Calls()) > 0 {
		t.Errorf("a call is left: %+v", status)
	}
}

func TestExplorerFaults(t *testing.T) {
	e := explorePuppets(t)
	e.send(run("a", within(10)+call{to: 2, arg: count + reply("x"), onReply: replyArg, onReject: replyCode,
		clean: count}.script()))
	sent := e.Save()
	again := func() {
		if err := e.Restore(sent); err != nil {
			t.Fatal(err)
		}
		e.wantCount("a", 0)
		e.wantCount("b", 0)
	}
	wantCode := func(r Result, code byte) {
		t.Helper()
		if wantStatus(t, r, StatusReplied); r.Reply[0] != code {
			t.Fatalf("reject code %v, want %d", r.Reply, code)
		}
	}
	wantCode(e.deliver(1, RejectRequest, Steering{}), codeTransient)
	again()

	e.deliver(1, DropRequest, Steering{})
	wantCode(e.deliver(1, DeliverResponse, Steering{}), codeTransient)
	again()

	wantCode(e.deliver(1, TimeOut, Steering{}), codeUnknown)
	e.deliver(1, DeliverRequest, Steering{}) // the callee runs all the same, and its response is dropped
	if e.wantCount("b", 1); e.allows(1, DeliverResponse) {
		t.Fatal("a call gets a response after its timeout")
	}
	again()

	e.deliver(1, DeliverRequest, Steering{})
	wantStatus(t, e.deliver(1, DeliverResponse, Steering{TrapCallback: true}), StatusTrapped)
	e.wantCount("a", 1) // the cleanup has run
	again()
}

func TestExplorerHoldsCallsToTheManagementCanister(t *testing.T) {
	e := explorePuppets(t)
	e.send(run("a", call{method: "raw_rand", arg: script(noValues), onReply: replyArg}.script()))
	sent, replies := e.Save(), map[string]bool{}
	for _, seed := range []uint64{1, 2, 1} {
		if err := e.Restore(sent); err != nil || !e.allows(1, RejectRequest) {
			t.Fatalf("the call cannot be rejected; restore: %v", err)
		}
		e.deliver(1, DeliverRequest, Steering{Seed: seed})
		replies[string(e.deliver(1, DeliverResponse, Steering{}).Reply)] = true
	}
	if len(replies) != 2 {
		t.Errorf("two seeds gave %d random values", len(replies))
	}
}

func TestExplorerRestoresAcrossUpgrades(t *testing.T) {
	e := explorePuppets(t)
	e.send(run("a", count+reply("")))
	before := e.Save()
	wantStatus(t, e.send(Message{Kind: KindUpgrade, Canister: "a", Module: puppet(t, heartbeat)}), StatusReplied)
	if _, err := e.RunTask(1, canister.EntryHeartbeat, Steering{}); err != nil {
		t.Fatal(err)
	}
	after := e.Save()
	for range 3 {
		for want, state := range map[uint64]SavedState{1: before, 1000: after} {
			if err := e.Restore(state); err != nil {
				t.Fatal(err)
			}
			e.wantCount("a", want)
			e.send(run("a", count+reply("")))
			e.Collect([]SavedState{before, after})
		}
	}
	if live := len(e.m.current.world.live); live != 2 {
		t.Errorf("%d live canisters, want 2", live)
	}
}

// An execution that the search ends early must not look like one that has run out of fuel.
func TestExplorerUndoesWhatExceedsMaxFuel(t *testing.T) {
	e := explorePuppets(t)
	e.send(run("a", call{to: 2, arg: reply("x"), onReply: count + count + count + replyArg, clean: count}.script()))
	e.deliver(1, DeliverRequest, Steering{})
	if _, err := e.Deliver(CallKey{1, 1}, DeliverResponse, Steering{MaxFuel: 5}); !errors.Is(err, ErrMaxFuel) {
		t.Fatalf("callback with 5 units: %v, want ErrMaxFuel", err)
	}
	if _, err := e.Query(Query{Canister: "a", Method: "count"}, 1); !errors.Is(err, ErrMaxFuel) {
		t.Fatalf("query with 1 unit: %v, want ErrMaxFuel", err)
	}
	e.wantCount("a", 0)
	wantReply(t, e.deliver(1, DeliverResponse, Steering{}), "x")
	e.wantCount("a", 3)
}
