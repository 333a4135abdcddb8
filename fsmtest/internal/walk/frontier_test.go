package walk

import (
	"math/rand/v2"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

// smallFrontier returns the frontier of a machine with one block and one kind.
func smallFrontier() *Frontier {
	return NewFrontier(&fsmprogram.Program{Blocks: []fsmprogram.Block{{Statements: 3}}, Kinds: []string{"put"}})
}

var onePut = TimedLog{Entries: []entry{{Index: 1, Data: []byte("put")}}}

func TestAReadOfTheClockOutlivesTheBudget(t *testing.T) {
	f := smallFrontier()
	f.addReads(onePut, []protocol.Site{{Source: protocol.Clock, Line: "fsm.go:1"}}, nil)
	cut, _ := f.propose(false, false)
	if f.CanPromote() {
		t.Fatal("the read can be promoted, though a job has it")
	}

	f.Requeue(cut)
	if f.Caveats() == nil {
		t.Error("the verdict would not mention the read")
	}
	if !f.CanPromote() || !f.Promote() {
		t.Fatal("the read cannot be promoted")
	}
	if p, _ := f.propose(false, false); !p.IsUrgent {
		t.Error("the end of the search would cut its checks")
	}
}

func TestAKindIsOwedUntilItsLogsAreLostTooOften(t *testing.T) {
	f := smallFrontier()
	for misses := range maxMisses + 1 {
		f.addWalk(&walk{kept: onePut.Entries, pending: []goalHit{{goal: f.firstKind}}})
		if got := f.HasPendingKind(); got != (misses < maxMisses) {
			t.Fatalf("after %d lost logs, the kind is owed: %t", misses, got)
		}

		p, _ := f.propose(false, true)
		f.Release(p, nil)
	}
}

func TestASlowMachineMeetsTheBasicChecksFirst(t *testing.T) {
	f := smallFrontier()
	f.addWalk(&walk{kept: onePut.Entries, pending: []goalHit{{goal: 0}}})
	for _, want := range []Depth{BasicChecks, AllChecks} {
		p, _ := f.propose(true, false)
		if p.Depth != want || p.Scripts(rand.New(rand.NewPCG(1, 1)))[0].SnapshotAt != 1 {
			t.Fatalf("got %+v, want the depth %d and a snapshot after the goal", p, want)
		}

		f.MarkJudged(map[int]bool{0: true}, p.Depth)
		isPending := want == BasicChecks
		if f.HasPendingGoals() != isPending || (f.Caveats() != nil) != isPending {
			t.Errorf("after the depth %d, there are debts: %t, with the caveats %q", want, f.HasPendingGoals(),
				f.Caveats())
		}
	}
}
