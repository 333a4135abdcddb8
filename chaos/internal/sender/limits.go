package sender

import (
	"context"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/node"
)

// SetLimits applies the module's limits, if any, to its installed canister.
func SetLimits(ctx context.Context, client *node.Client, m workload.Module) error {
	if m.Limits == "" {
		return nil
	}
	ctx = node.WithCaller(ctx, m.Caller)
	var r node.Response
	session, err := client.OpenSession(ctx) // a session repeats the message until its outcome is known
	if err == nil {
		r, err = session.Change(ctx, m.Name, fsm.Message{Kind: fsm.KindLimits, Arg: []byte(m.Limits)})
	}
	if err != nil {
		return wording.Errorf("limits of canister %s: %w", m.Name, err)
	}
	if r.Status != fsm.StatusReplied {
		return wording.Errorf("limits of canister %s: %s", m.Name, wording.Outcome(r.Status.String(), r.Text))
	}
	return nil
}
