package httpapi

import (
	"context"
	"fmt"
	"net/http"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/replica/prepared"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// addGuard makes msg a guarded upgrade. Its invariants are listed later, by the leader.
func addGuard(msg *fsm.Message) {
	if msg.Extra == nil {
		msg.Extra = new(fsm.MessageExtra)
	}
	msg.Extra.Guard = new(fsm.Guard)
}

// checkGuardRules refuses a guarded upgrade in a cluster whose rule set lacks it. The proposal would be refused too,
// but only after the module was compiled, and with a status that makes clients retry.
func checkGuardRules(ctx context.Context, rep Replica, msg *fsm.Message) error {
	need := msg.Rules()
	if !prepared.IsGuarded(msg) || rep.Machine().Status().Rules >= need {
		return nil
	}

	// A new leader may not have applied the change of the rule set yet.
	if err := rep.WaitLinearizable(ctx); err != nil {
		return wire.Refused(err)
	}
	if have := rep.Machine().Status().Rules; have < need {
		return &wire.StatusError{Code: http.StatusConflict, Err: wire.Refused(fmt.Errorf(
			"mode %q needs rule set %d, and the cluster has %d: upgrade all members",
			wire.ModeGuardedUpgrade, need, have))}
	}
	return nil
}
