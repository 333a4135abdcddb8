package diagnose

import (
	"bytes"
	"cmp"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

var replied = fsm.Result{Status: fsm.StatusReplied, Round: 7}

func TestOnlyMessagesThatRanAreTakenFromARound(t *testing.T) {
	round, result := new(fsm.Round), &fsm.RoundResult{Round: 7}
	var want []string
	for _, c := range []struct {
		name    string
		message fsm.Message
		result  fsm.Result
		isTaken bool
	}{
		{name: "without a session", result: replied, isTaken: true},
		{name: "again without a session", result: replied, isTaken: true},
		{name: "in a session", message: fsm.Message{Session: 1, Sequence: 5}, result: replied, isTaken: true},
		{name: "its retry in this round", message: fsm.Message{Session: 1, Sequence: 5}, result: replied},
		{name: "the session's next", message: fsm.Message{Session: 1, Sequence: 6}, result: replied, isTaken: true},
		{name: "in another session", message: fsm.Message{Session: 2, Sequence: 5}, result: replied, isTaken: true},
		{name: "a retry of an earlier round", message: fsm.Message{Session: 3, Sequence: 1},
			result: fsm.Result{Status: fsm.StatusReplied, Round: 6}},
		{name: "to another canister", message: fsm.Message{Canister: "other"}, result: replied},
		{name: "trapped", result: fsm.Result{Status: fsm.StatusTrapped, Round: 7}, isTaken: true},
		{name: "refused", result: fsm.Result{Status: fsm.StatusRefused, Round: 7}},
		{name: "stale", result: fsm.Result{Status: fsm.StatusStale, Round: 7}},
		{name: "in an expired session", result: fsm.Result{Status: fsm.StatusSessionExpired, Round: 7}},
	} {
		m := update(c.name)
		m.Session, m.Sequence = c.message.Session, c.message.Sequence
		m.Canister = cmp.Or(c.message.Canister, "app")
		round.Messages = append(round.Messages, m)
		result.Results = append(result.Results, c.result)
		if c.isTaken {
			want = append(want, c.name)
		}
	}

	p := &player{diagnoser: &diagnoser{canister: "app"}}
	var shown, listed []string
	for _, e := range p.eventsOf(round, result) {
		shown = append(shown, e.Method)
	}
	for _, s := range p.calls.list {
		listed = append(listed, s.Method)
	}
	if !slices.Equal(shown, want) || !slices.Equal(listed, want) {
		t.Errorf("the story has %q\nthe calls are %q\nwant %q", shown, listed, want)
	}
}

func TestChangesOfTheCanister(t *testing.T) {
	same, other := []byte("the program"), []byte("another program")
	const replaced = "round 7 replaces the program"
	for _, c := range []struct {
		name     string
		message  fsm.Message
		failed   bool
		steps    int
		obstacle string
	}{
		{name: "a stop", message: fsm.Message{Kind: fsm.KindStop}},
		{name: "a start", message: fsm.Message{Kind: fsm.KindStart}},
		{name: "limits", message: fsm.Message{Kind: fsm.KindLimits}},
		{name: "an upgrade to the same module", message: fsm.Message{Kind: fsm.KindUpgrade, Module: same}, steps: 1},
		{name: "a failed upgrade", message: fsm.Message{Kind: fsm.KindUpgrade, Module: other}, failed: true},
		{name: "an upgrade", message: fsm.Message{Kind: fsm.KindUpgrade, Module: other}, obstacle: replaced},
		{name: "a reinstallation", message: fsm.Message{Kind: fsm.KindReinstall, Module: same}, obstacle: replaced},
		{name: "a second installation", message: fsm.Message{Kind: fsm.KindInstall, Module: same}, obstacle: replaced},
	} {
		var got calls
		got.module.Wasm = same
		result := replied
		if c.failed {
			result.Status = fsm.StatusTrapped
		}

		got.add(&c.message, &result, 0)
		if len(got.list) != c.steps || got.obstacle != c.obstacle {
			t.Errorf("%s: got %d steps and the obstacle %q, want %d and %q", c.name, len(got.list), got.obstacle,
				c.steps, c.obstacle)
		}
	}
}

func TestCallKeepsItsCallerAndTime(t *testing.T) {
	var c calls
	signed := add
	signed.Caller = []byte{1, 2, 3}
	c.add(&add, &replied, 10)
	c.add(&signed, &replied, 20)

	first, second := c.list[0], c.list[1]
	if first.Action != sequence.Call || !bytes.Equal(first.Caller, anonymous) || first.time != 10 ||
		!bytes.Equal(second.Caller, signed.Caller) || second.time != 20 {
		t.Errorf("the calls are %+v", c.list)
	}
}

// Without Raft a program issues other random IDs, so a call must refer to the reply that had its ID.
func TestCallRefersToTheReplyWithItsID(t *testing.T) {
	use := update("close")
	var err error
	use.Arg, err = candid.Encode(`("order-7f3a")`, nil)
	must(t, err)

	for outcome, want := range map[string]int{"Ok": 1, "Err": 0} {
		issued := replied
		issued.Reply, err = candid.Encode(`(variant { `+outcome+` = "order-7f3a" })`, nil)
		must(t, err)

		var c calls
		c.add(&noise, &replied, 0)
		c.add(&add, &issued, 0)
		c.add(&use, &replied, 0)
		if got := c.list[2].References; len(got) != want || want > 0 && got[0].Of != c.list[1].Label {
			t.Errorf("after %s: got %+v, want %d references to step %d", outcome, got, want, c.list[1].Label)
		}
	}
}

func TestCallsAreLimited(t *testing.T) {
	for _, limit := range []struct{ calls, argBytes int }{{calls: maxCalls}, {calls: 64, argBytes: maxArgBytes / 64}} {
		var c calls
		m := fsm.Message{Kind: fsm.KindUpdate, Arg: make([]byte, limit.argBytes)}
		for range limit.calls {
			c.add(&m, &replied, 0)
		}
		if c.obstacle != "" {
			t.Errorf("%+v: at the limit, %s", limit, c.obstacle)
		}

		// The list stops growing after the call that crosses the limit.
		c.add(&m, &replied, 0)
		c.add(&m, &replied, 0)
		if c.obstacle != "there are too many" || len(c.list) != limit.calls+1 {
			t.Errorf("%+v: got %d calls and the obstacle %q", limit, len(c.list), c.obstacle)
		}
	}
}

// A round's output cannot be divided among its calls, so the last one gets it.
func TestLastCallOfARoundHasItsOutput(t *testing.T) {
	for calls := 1; calls <= 2; calls++ {
		round := &fsm.Round{Messages: slices.Repeat([]fsm.Message{update("add")}, calls)}
		result := &fsm.RoundResult{Round: 7, Results: slices.Repeat([]fsm.Result{replied}, calls)}
		p := &player{diagnoser: &diagnoser{canister: "app"}, printed: []string{"adding"}}

		for i, e := range p.eventsOf(round, result) {
			if isLast := i == calls-1; slices.Equal(e.Log, p.printed) != isLast {
				t.Errorf("call %d of %d has the output %q", i+1, calls, e.Log)
			}
		}
	}
}
