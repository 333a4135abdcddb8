package real_test

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/real"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

// longLogs keeps all log entries, so that the final replay reads entries that a restart does not read.
const longLogs = `lockstep-plan 1
seed 11
time run=100ms quiet=20s window=100ms
cluster election=300ms
replica 1 checkpoint=10 trailing=100000
replica 2 checkpoint=10 trailing=100000
replica 3 checkpoint=10 trailing=100000
workload name=small seed=11 clients=4 rate=200
`

// Replicas never read an entry before their checkpoints again. If a fault has corrupted it, the final replay must do
// without it. Otherwise the corruption must be reported, on any replica.
func TestReplayOfCorruptLogs(t *testing.T) {
	for _, c := range []struct {
		name, plan string
		last       func(real.Stepper)
		want       verdict.Verdict
		says       string
	}{
		{"by a fault", "at 0s corrupt-log nodes=1\n", func(s real.Stepper) { s.CorruptOldEntry(1) }, verdict.Agreed,
			""},
		{"by faults on all replicas", "", func(s real.Stepper) {
			for replica := 1; replica <= 3; replica++ {
				s.CorruptOldEntry(replica)
				s.BlameFault(replica)
			}
		}, verdict.Agreed, ""},
		{"by no fault", "", func(s real.Stepper) { s.CorruptOldEntry(3) }, verdict.Undecided,
			"no fault has corrupted the log of replica 3: log entry"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			result, _ := runWith(t, real.Options{}, longLogs+c.plan, func(p *plan.Plan, o real.Options) (real.Result, error) {
				return real.RunStepped(t, p, o, c.last)
			})
			v := &result.Verdict
			if v.Judgement != c.want || !strings.Contains(v.Sentence, c.says) {
				t.Errorf("want %s %s, got %s", c.want, c.says, v.Sentence)
			}
			if got := state(v, "replay-equivalence"); c.want == verdict.Agreed && got != check.Held {
				t.Errorf("replay-equivalence is %s", got)
			}
		})
	}
}
