package sender

import (
	"context"

	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/preflight"
)

// Unchecked returns a context whose upgrades accept all risks. A test must see the damage that an upgrade does, and the
// leader would refuse or undo that upgrade.
func Unchecked(ctx context.Context) context.Context {
	return node.WithAccepted(ctx, preflight.Risks()...)
}
