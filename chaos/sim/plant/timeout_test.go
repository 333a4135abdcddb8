package plant

import (
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/node"
)

// slowMachine is a state machine that takes longer for one entry than clients wait.
type slowMachine struct{ node.Machine }

func (s slowMachine) Apply(e *raft.Log) any {
	if e.Index == 60 {
		time.Sleep(6 * time.Second)
	}
	return s.Machine.Apply(e)
}

// slowApply makes calls to replica 1 time out, although the other replicas have run them. That is no bug.
func slowApply() *sim.Seams {
	return &sim.Seams{Machine: func(replica int, under node.Machine) node.Machine {
		if replica == 1 {
			return slowMachine{under}
		}
		return under
	}}
}

// timeoutsRefused is slowApply with a node that reports those timeouts as refusals. It matches the node's own text, so
// it has no effect if the simulated client replaces the node's answer.
func timeoutsRefused() *sim.Seams {
	s := slowApply()
	s.Event = func(e *history.Event) bool {
		if e.Kind == history.Returned && strings.Contains(e.Text, "gave up while the message was on its way") {
			e.Outcome = history.Refused
		}
		return true
	}
	return s
}

func TestAnswerToATimeoutIsJudged(t *testing.T) {
	const transfer = "at 500ms transfer to=1\n"
	pool := testPool(t)
	header := strings.Replace(shortHeader, "run=3s", "run=10s", 1)

	v := runShort(t, pool, "timeouts-refused", header, transfer)
	if v.Judgement != check.Violated || !strings.Contains(v.Sentence, "was refused by every call and ran") {
		t.Error("with the bug:", v.Sentence)
	}
	if v := runShort(t, pool, "slow-apply", header, transfer); v.Judgement != check.Agreed {
		t.Error("without the bug:", v.Sentence)
	}
}
