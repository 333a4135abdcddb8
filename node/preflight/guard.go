package preflight

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
)

// IsGuarded reports whether msg is an upgrade with an fsm.Guard.
func IsGuarded(msg *fsm.Message) bool { return msg.Extra != nil && msg.Extra.Guard != nil }

// ListInvariants gives an empty guard the invariants of the message's module, which must be binary.
func ListInvariants(msg *fsm.Message) error {
	if !IsGuarded(msg) || len(msg.Extra.Guard.Invariants) > 0 {
		return nil
	}
	p, err := ReadModule(msg.Module, fsm.NewestRules)
	if err != nil {
		return fmt.Errorf("module: %w", err)
	}
	SetGuard(msg, appproperty.OfProgram(p).Invariants)
	return msg.Validate()
}

// SetGuard gives msg a guard with the named invariants. It replaces msg.Extra, which the sender may share.
func SetGuard(msg *fsm.Message, invariants []string) {
	var extra fsm.MessageExtra
	if msg.Extra != nil {
		extra = *msg.Extra
	}
	extra.Guard = &fsm.Guard{Invariants: invariants}
	msg.Extra = &extra
}
