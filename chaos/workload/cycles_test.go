package workload

import (
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
)

// The cycles workload must exercise what the check of cycles is to judge.
func TestCyclesWorkloadMovesCycles(t *testing.T) {
	w, err := Embedded("cycles")
	if err != nil {
		t.Fatal(err)
	}
	c := newTown(t, w)
	c.round(fsm.Charter{Cluster: fsm.ClusterIdentity{1}, Rules: fsm.NewestRules}.Message())
	inFlight := 0
	const passes = 5
	for i := range passes * w.Len() {
		m := w.Message(1, i)
		msg, err := m.Replicated(c.modules)
		if err != nil {
			t.Fatal(err)
		}
		c.round(msg)
		totals := c.machine.Status().Cycles
		if !totals.Conserved() {
			t.Fatalf("after message %d: %s", i, totals)
		}
		if !totals.InFlight.IsZero() {
			inFlight++
		}
	}
	for c.machine.HasWork() {
		c.round()
	}
	s := c.machine.Status()
	if inFlight < passes*int(w.Len())/2 || s.Cycles.Burned.Lo < 10*fsm.InitialCycles || len(s.Canisters) != 3 {
		t.Errorf("%d rounds with cycles in flight; at the end %s and %d canisters", inFlight, s.Cycles, len(s.Canisters))
	}
	if b, c := s.Canisters[1].Snapshots, s.Canisters[2].Snapshots; b != passes-1 || c != passes {
		t.Errorf("%d and %d snapshots", b, c)
	}
	if c.ends[fsm.StatusReplied] < 300 || c.ends[fsm.StatusTrapped] < 10 || c.ends[fsm.StatusRejected] == 0 {
		t.Errorf("results: %v", c.ends)
	}
}
