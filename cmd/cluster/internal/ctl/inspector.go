package ctl

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/node"
)

const (
	// inspectTimeout bounds each inspection of a canister. It is not taken out of the upgrade's --timeout, so that a
	// slow inspection cannot make the upgrade fail.
	inspectTimeout = 10 * time.Second
	pagesPerRead   = 64 // the limit of node.HeldState.Pages
)

// inspector reads a cluster's state and status around an upgrade.
type inspector struct {
	client    *node.Client
	addresses []string
	// timeout is the user's, which shortens the inspector's own limits.
	timeout time.Duration
}

// newInspector returns an inspector of the command's cluster. The caller must close its client.
func (o *ClientOptions) newInspector(c *cobra.Command) (inspector, error) {
	addresses, err := o.Addresses(c)
	if err != nil {
		return inspector{}, err
	}
	client, err := o.clientOf(c, addresses)
	return inspector{client: client, addresses: addresses, timeout: o.timeout}, err
}

// limit returns the context of one inspection.
func (in inspector) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, min(in.timeout, inspectTimeout))
}

// inspectedCanister is a canister as of one round.
type inspectedCanister struct {
	fsm.CanisterContents
	module []byte // nil unless requested
}

// withHeldState calls use with the state after a round, for at most inspectTimeout.
func (in inspector) withHeldState(ctx context.Context, round uint64,
	use func(context.Context, *node.HeldState) error) error {
	ctx, cancel := in.limit(ctx)
	defer cancel()

	held, err := in.client.HoldState(ctx, preferLeader(ctx, in.client, in.addresses), round)
	if err != nil {
		return err
	}
	defer func() { _ = held.Drop(ctx) }() // the replica also releases an idle state by itself
	return use(ctx, held)
}

// leaderStatus returns the status of the leader or, if that does not respond, of another replica.
func (in inspector) leaderStatus(ctx context.Context) replicaStatus {
	ctx, cancel := in.limit(ctx)
	defer cancel()
	return ask(ctx, min(in.timeout, silentAfter), in.client, []string{preferLeader(ctx, in.client, in.addresses)})[0]
}

// preferLeader returns the leader's address, since a follower may not have applied all acknowledged messages. If the
// leader does not respond, it returns another replica's.
func preferLeader(ctx context.Context, client *node.Client, addresses []string) string {
	address := FirstReachable(ctx, client, addresses)
	s, err := client.Status(ctx, address)
	if err != nil || s.Role == "leader" || s.LeaderHTTP == "" {
		return address
	}
	return FirstReachable(ctx, client, []string{s.LeaderHTTP, address})
}

func readCanister(ctx context.Context, held *node.HeldState, name string) (*inspectedCanister, error) {
	var ids []uint64
	identify := func(p node.PartReport) (uint64, string) { return p.Number, p.Name }
	if part, found := findCanister(held.Canisters, name, identify); found {
		ids = []uint64{part.Number}
	}
	reply, err := held.ReadState(ctx, node.ReadRequest{Canisters: ids})
	if err != nil {
		return nil, err
	}
	if len(reply.Canisters) != 1 || len(reply.Canisters[0].Memories) == 0 {
		return nil, errors.New("the replica does not have the canister")
	}
	return &inspectedCanister{CanisterContents: reply.Canisters[0].Contents}, nil
}

func readModule(ctx context.Context, held *node.HeldState, c fsm.CanisterContents) ([]byte, error) {
	var module []byte
	for uint64(len(module)) < c.CodeBytes {
		var numbers []uint64
		for at := uint64(len(module)); at < c.CodeBytes && len(numbers) < pagesPerRead; at += memstore.PageSize {
			numbers = append(numbers, at/memstore.PageSize)
		}
		pages, err := held.Pages(ctx, c.Code, numbers)
		if err != nil {
			return nil, err
		}
		for _, page := range pages {
			if len(page) == 0 {
				page = make([]byte, memstore.PageSize)
			}
			module = append(module, page...)
		}
	}
	return module[:c.CodeBytes], nil
}
