package node

import (
	"context"
	"fmt"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
)

// refusedAgents returns the end of the warning that the time of rounds is ahead of the clock. It says which calls of
// agents are refused though their clocks are right, and is "" if none are.
func (r *replica) refusedAgents() string {
	state, err := r.machine.View(context.Background(), fsm.NewestRound)
	if err != nil {
		return "" // the report says why the machine has stopped
	}
	now := r.parts.Now().UnixNano()
	earliest := state.Info().AgentTimeAt(now)
	first, last, forgotten := state.ForgottenExpiries(now, now+int64(fsm.MaxRequestLifetime))
	text := func(t int64) string { return time.Unix(0, t).UTC().Format(time.RFC3339) }
	switch {
	case state.Release() != nil:
	case earliest > now:
		return fmt.Sprintf(", and agents' calls that expire before %s are refused", text(earliest))
	case forgotten:
		return fmt.Sprintf(", and agents' calls that expire between %s and %s are refused, since they may have run",
			text(max(first, now)), text(last))
	}
	return ""
}
