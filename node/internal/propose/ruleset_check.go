package propose

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// checkRules refuses a message that needs a newer rule set than the cluster has. A member that still runs an older
// release could not decode a round with that message, and would stop.
func (b *Batcher) checkRules(m *fsm.Message) error {
	if need := m.Rules(); b.hooks.Rules != nil && !b.hasRules(need) {
		return wire.Refused(fmt.Errorf("the message needs rule set %d: upgrade all members", need))
	}
	return nil
}

// hasRules reports whether the cluster has the given rule set or a later one. Hooks.Rules must be set.
func (b *Batcher) hasRules(need fsm.Rules) bool {
	if need <= max(fsm.Rules1, fsm.Rules(b.rules.Load())) {
		return true
	}
	have := b.hooks.Rules()
	b.rules.Store(uint64(have))
	return need <= have
}
