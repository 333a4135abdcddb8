package node

import (
	"context"
	"errors"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/watch"
)

// readLinearized runs a query after the leader has waited for a read index. If the query needs a recent time, and the
// state is older than watch.MaxAge, it asks for a round and runs the query again.
func (r *replica) readLinearized(ctx context.Context, q fsm.Query) (Answer, error) {
	result, err := r.query(q)
	if err != nil || !result.WantsRecentTime {
		return answerOf(result), err
	}
	for oldest := r.clocks.RoundTime().Add(-watch.MaxAge).UnixNano(); err == nil && result.Time < oldest; {
		if err = r.awaitRound(ctx, result.Round+1); err == nil {
			result, err = r.query(q)
		}
	}
	return answerOf(result), err
}

// awaitRound asks for a round until the given one is applied. It fails if this replica stops leading.
func (r *replica) awaitRound(ctx context.Context, round fsm.RoundNumber) error {
	r.batcher.Advance()
	for {
		attempt, cancel := context.WithTimeout(ctx, watch.MaxAge)
		state, err := r.machine.View(attempt, round)
		cancel()
		if err == nil {
			err = state.Release()
		}
		switch {
		case r.machine.Latest().Round >= round:
			return nil
		case !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil:
			return r.refuseRead(err)
		}
		if err := r.waitLinearizable(ctx); err != nil {
			return err
		}

		// The proposal may have failed. If it is only slow, a second one would add a needless round.
		if !r.batcher.HasRoundInFlight() && r.machine.Latest().Round < round {
			r.batcher.Advance()
		}
	}
}
