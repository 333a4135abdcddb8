package fuzz

import (
	"errors"
	"fmt"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// All three holders have staked their tokens and voted. The invariant breaks only if one of them unstakes most of these
// and transfers them to a fourth user, who stakes them and votes.
func TestChainsPassAnAmountOn(t *testing.T) {
	longtest.Require(t, "thousands of steps")
	app, users := appModule(t, "app", "vote-again/buggy"), sequence.Users(nil)
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	var err error
	app.Arg, err = candid.Encode(fmt.Sprintf("(vec { principal %q; principal %q; principal %q })", users["user1"],
		users["user2"], users["user3"]), app.Interface.Init)
	check(err)
	target := newTestTarget(t, testConfig{}, app)
	voted, err := target.Parse("voted.txt", []byte(`lockstep-fuzz 1
user1 calls app.stake (10_000_000_000)
user2 calls app.stake (10_000_000_000)
user3 calls app.stake (10_000_000_000)
user1 calls app.propose (record { title = "abc"; action = variant { Motion = "" } })
user1 calls app.vote (record { proposal = 0; choice = variant { Yes } })
user2 calls app.vote (record { proposal = 0; choice = variant { Yes } })
user3 calls app.vote (record { proposal = 0; choice = variant { No } })`))
	check(err)
	w := newTestWorker(t, target, true).walker
	w.Ended, w.workDeadline = nil, 1<<62
	for w.Executed < 10_000 { // learn how to call each method
		check(w.walk())
	}
	check(w.replayTo(nil))
	for _, s := range voted.Steps {
		if ok, err := w.play(&callDraft{Step: s, target: w.methodOf(&s)}); err != nil || !ok {
			t.Fatalf("%s: success %v, error %v", s.Method, ok, err)
		}
	}
	start, moves := new(w.Save()), w.history
	defer w.hold(start)()
	var search chainSearch
	for err == nil && w.Executed < 100_000 {
		newWalkProfile(w)
		w.history, w.generator.Callers = moves, append(w.generator.Callers[:0], w.actors...)
		check(w.goTo(start.Trace, start))
		err = search.chain(w)
	}
	if f, failed := errors.AsType[*runner.Counterexample](err); !failed ||
		f.Error() != "app.invariant_no_more_votes_than_tokens is false" {
		t.Errorf("error %v after %d steps, want a false invariant", err, w.Executed)
	}
	t.Log(w.Executed, "steps")
}
