package real_test

import (
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

func TestReplicaRepairsACorruptPage(t *testing.T) {
	result, l := runStruck(t, shortPlan+`at 500ms for 50ms restart nodes=1
at 1s for 200ms corrupt-page nodes=1
`, nil)
	if result.Verdict.Judgement != verdict.Agreed {
		t.Fatal(result.Verdict.Sentence)
	}
	if damaged, started := count(l, history.Damaged), count(l, history.Started); damaged == 0 || started < 5 {
		t.Errorf("%d changed pages and %d starts; want a start for each replica, the restart and the repair",
			damaged, started)
	}
}
