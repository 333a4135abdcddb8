package chaos

import (
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
)

// A run ends only when every replica has reported its last round, because the checkers see only reports.
func TestRecordWaitsForEveryReplica(t *testing.T) {
	r, err := newRecord(history.Header{Replicas: 2}, &plan.Plan{}, nil, "")
	if err != nil {
		t.Fatal(err)
	}
	emit := func(kind history.Kind, node uint8, round uint64) {
		r.add(history.Event{Kind: kind, Node: node, Round: round})
	}
	emit(history.Started, 1, 5)
	emit(history.Started, 2, 4)
	if r.reached(5) {
		t.Error("round 5 is reached, and one replica has told of round 4")
	}
	emit(history.Applied, 2, 5)
	if !r.reached(5) {
		t.Error("round 5 is not reached, and both have told of it")
	}
}
