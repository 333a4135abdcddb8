package timeline

import (
	"cmp"
	"context"
	"errors"

	"github.com/lockstep-raft/lockstep/fsm"
)

// Rebuilt is the state after a round.
type Rebuilt struct {
	// State is From itself if no round was replayed. Otherwise an unpacked From has been removed.
	State, From *Start
	Point
	// IsVerified reports whether the cluster has recorded the root of State.
	IsVerified bool
	// Corruption has the errors of the stored states after From. Their rounds were replayed, so nothing is lost.
	Corruption error
	// Mismatch is the first root that differs from the cluster's, or nil. That of From counts only if it is State.
	// Mismatch is set only under Runner.Rescues.
	Mismatch *MismatchError
}

// Rebuild returns the state after a round from t.First to t.Last: it chooses a stored state, replays the later rounds,
// and compares the roots.
func (r *Runner) Rebuild(ctx context.Context, t *Timeline, round uint64) (b Rebuilt, err error) {
	if b.From, b.Corruption, err = r.nearest(t, round); err != nil {
		return b, err
	}
	b.State = b.From
	if round > b.From.Round {
		if err := r.replay(ctx, t, round, &b); err != nil {
			return b, err
		}
	}

	// An archive's base is a leader's own state. Any other stored state may be that of a diverged replica.
	b.IsVerified = t.Span != nil && b.State == b.From
	if b.Point, err = t.Point(round); err != nil || b.Root == nil {
		return b, err
	}
	b.IsVerified = *b.Root == b.State.Root
	if b.IsVerified {
		return b, nil
	}

	mismatch := &MismatchError{Source: t.Name, Round: round, Got: b.State.Root, Want: *b.Root}
	if !r.Rescues {
		return b, mismatch
	}
	b.Mismatch = cmp.Or(b.Mismatch, mismatch)
	return b, nil
}

// replay applies the rounds after b.From, and saves the result as b.State.
func (r *Runner) replay(ctx context.Context, t *Timeline, to uint64, b *Rebuilt) (err error) {
	p, err := r.openNearest(t, b.From)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.Close()) }()

	if r.Rescues {
		p.tolerate = func(m *MismatchError) {
			if b.From.Round < m.Round && m.Round < to { // Rebuild compares the last root
				b.Mismatch = cmp.Or(b.Mismatch, m)
			}
		}
	}
	if err := p.Advance(ctx, to, nil); err != nil {
		return err
	}

	view, err := p.View(ctx, fsm.NewestRound)
	if err != nil {
		return err
	}
	defer view.Release()
	b.State, err = r.Save(view)
	return err
}
