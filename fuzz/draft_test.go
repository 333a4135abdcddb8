package fuzz

import (
	"math/big"
	"testing"

	"github.com/lockstep-raft/lockstep/fuzz/runner"
)

// newTestWalker returns a walker at the start of a walk of app, without a limit of work.
func newTestWalker(t *testing.T, app runner.Canister) *walker {
	t.Helper()
	w := newTestWorker(t, newTestTarget(t, testConfig{}, app), true).walker
	w.Ended, w.workDeadline = nil, 1<<62
	newWalkProfile(w)
	if err := w.beginAtStart(); err != nil {
		t.Fatal(err)
	}
	w.generator.Callers = w.actors
	return w
}

func drafted(t *testing.T, w *walker, name string) *callDraft {
	t.Helper()
	d, err := w.drafts.newDraft(w.Apps[0].Last.ByName[name], nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func mustPlay(t *testing.T, w *walker, d *callDraft) {
	t.Helper()
	if ok, err := w.play(d); err != nil || !ok {
		t.Fatalf("%s: success %v, error %v", d.Method, ok, err)
	}
}

// A method such as merge or move takes two IDs that the same method has created.
func TestLinkedSlotsGetDifferentObjects(t *testing.T) {
	w := newTestWalker(t, described(t, watModule(t, "app", increment, pong),
		"service : { inc : (nat) -> (); pong : (nat, nat) -> () }"))
	for _, id := range []int64{7001, 7002} {
		mustPlay(t, w, drafted(t, w, "inc").withInteger(1, big.NewInt(id)))
	}
	for _, c := range drafted(t, w, "pong").decisions[1:] {
		c.point.links = []link{{center: w.history.call.target.Center, place: w.history.facts[1].Place,
			equal: rate{tries: 100, successes: 100}, unequal: rate{tries: 100}}}
	}
	sums := map[int64]int{}
	for range 200 {
		d := drafted(t, w, "pong")
		sums[d.integer(1).Int64()+d.integer(2).Int64()]++
	}
	if both, same := sums[7001+7002], sums[2*7001]+sums[2*7002]; both < 100 || same == 0 {
		t.Errorf("%d of 200 calls have both IDs, and %d one ID twice; want most and some", both, same)
	}
}

func TestDraftsReuseCases(t *testing.T) {
	w := newTestWalker(t, described(t, watModule(t, "app", increment, pong),
		"type Day = variant { a; b; c; d; e; f; g }; service : { inc : (Day) -> (); pong : (Day) -> () }"))
	first, same := drafted(t, w, "inc"), 0
	mustPlay(t, w, first)
	for range 200 {
		if d := drafted(t, w, "pong"); d.Arg[len(d.Arg)-1] == first.Arg[len(first.Arg)-1] {
			same++
		}
	}
	if same < 70 || same > 150 {
		t.Errorf("%d of 200 calls have the earlier case, want about half", same)
	}
}
