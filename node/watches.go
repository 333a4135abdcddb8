package node

import (
	"context"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/watch"
)

func (r apiReplica) Watch(ctx context.Context, p watch.Poll) (watch.Answer, error) {
	if o := r.watchObserver.Load(); o != nil {
		p.Observer = *o
	}
	return r.watches.Await(ctx, p)
}

func (r apiReplica) HintWatches(canister string, args []byte) { r.watches.Hint(canister, args) }

// watchSource implements watch.Source.
type watchSource struct{ apiReplica }

func (s watchSource) Query(q fsm.Query) (fsm.QueryResult, error) { return s.query(q) }

func (s watchSource) Entropy() fsm.Entropy { return s.parts.Entropy() }

func (s watchSource) WaitIndex(ctx context.Context, index uint64) error {
	return s.machine.WaitIndex(ctx, index)
}

func (s watchSource) Head(canister string) fsm.Head {
	if core := s.machine.core; core != nil {
		return core.Head(canister)
	}

	// Without a canister's hash, every round counts as a change.
	status := s.machine.Status()
	return fsm.Head{Attestation: status.Attestation, Time: status.Time, Index: status.Index}
}
