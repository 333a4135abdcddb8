package node

import (
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
)

func TestSubmitRefusesAMessageThatCannotBeDecoded(t *testing.T) {
	c := startCluster(t, 1, nil)
	n := c.nodes[c.leader()]
	_, err := n.Submit(c.ctx, fsm.Message{Kind: fsm.KindStart, Canister: "app", Method: "caf\xe9"})
	if err == nil || OutcomeOf(err) != OutcomeRefused {
		t.Errorf("error %v, want a refusal", err)
	}
	if _, err := n.Submit(c.ctx, fsm.Message{Kind: fsm.KindOpenSession}); err != nil {
		t.Errorf("the next message: %v", err)
	}
}
