package plant

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

// timeoutsRefused imitates a node that reports the timeout of a proposed message as a refusal. It matches the node's
// own text, so it has no effect if the simulated client replaces the node's answer.
func timeoutsRefused() *sim.Seams {
	return &sim.Seams{Event: func(e *history.Event) bool {
		if e.Kind == history.Returned && strings.Contains(e.Text, "gave up while the message was on its way") {
			e.Outcome = history.Refused
		}
		return true
	}}
}

// The delay is too short for an election, and only the calls with a short timeout notice it.
func TestAnswerToATimeoutIsJudged(t *testing.T) {
	const delay = "at 500ms for 2s delay nodes=followers to=leader delay=60ms\n"
	pool := testPool(t)
	if v := runShort(t, pool, "timeouts-refused", shortHeader, delay); v.Leading != "exactly-once" {
		t.Error("with the bug:", v.Sentence)
	}
	if v := runShort(t, pool, "", shortHeader, delay); v.Judgement != verdict.Agreed {
		t.Error("without the bug:", v.Sentence)
	}
}
