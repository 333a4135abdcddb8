package real_test

import (
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/real"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

// asPanicker is the argument that makes this test program a replica that panics while it starts.
const asPanicker = "be-a-replica-that-panics"

func TestPanicAtStartIsAViolation(t *testing.T) {
	run := func(p *plan.Plan, o real.Options) (real.Result, error) { return real.Run(t.Context(), p, o) }
	result, _ := runWith(t, real.Options{Args: []string{asPanicker}}, shortPlan, run)
	if v := result.Verdict; v.Judgement != verdict.Violation || v.Leading != "no-panic" {
		t.Error(v.Sentence)
	}
}
