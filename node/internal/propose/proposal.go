package propose

import (
	"context"
	"fmt"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// Proposal is a message that waits for its result.
type Proposal struct {
	batcher *Batcher // set when the proposal is queued
	message fsm.Message
	size    int
	done    chan proposalResult // capacity 1
	// ordered proposals, which come over streams, do not overtake each other.
	ordered bool
	// left is set once the proposal has left the queue, for a round or because it was withdrawn. The batcher's lock
	// guards it.
	left bool
}

func newProposal(message fsm.Message) *Proposal {
	return &Proposal{message: message, size: message.Size(), done: make(chan proposalResult, 1)}
}

type proposalResult struct {
	answer wire.Answer
	err    error
}

// Wait returns the message's result. If ctx is done first, a message that is still queued is withdrawn.
func (p *Proposal) Wait(ctx context.Context) (wire.Answer, error) {
	b := p.batcher
	if r, ended := ctxwait.Receive(ctx, p.done); ended {
		return b.finalAnswer(ctx, r)
	}

	// ctx is done. Only a message that never left the queue is known not to have run.
	if b.withdraw(p) {
		return wire.Answer{}, wire.Refused(fmt.Errorf("gave up before the message was proposed: %w",
			context.Cause(ctx)))
	}
	select {
	case r := <-p.done: // the result arrived just in time
		return b.finalAnswer(ctx, r)
	default:
		return wire.Answer{}, wire.Unknown(fmt.Errorf("gave up while the message was on its way to the other "+
			"replicas: %w", context.Cause(ctx)))
	}
}

// finalAnswer returns the result in r. If the message is still pending on calls to other canisters, it waits for the
// final result instead.
func (b *Batcher) finalAnswer(ctx context.Context, r proposalResult) (wire.Answer, error) {
	if r.err != nil || r.answer.Status != fsm.StatusPending || b.hooks.Await == nil {
		return r.answer, r.err
	}

	// The calls run in later rounds, which the loop must propose even if no client sends anything.
	b.poke()
	answer, err := b.hooks.Await(ctx, r.answer.Ref)
	if err != nil {
		return wire.Answer{}, wire.Unknown(fmt.Errorf("the message ran in round %d and its canister waits "+
			"for others: %w", r.answer.Ref.Round, err))
	}
	return wire.Answer{Result: answer.Result, Index: answer.Index, Time: answer.Time, Root: answer.Root}, nil
}

// EndsPending waits for the proposal's round, and reports whether the message is still pending after it. It leaves
// the result for Wait.
func (p *Proposal) EndsPending(ctx context.Context) bool {
	r, ended := ctxwait.Receive(ctx, p.done)
	if ended {
		p.done <- r
	}
	return ended && r.err == nil && r.answer.Status == fsm.StatusPending
}
