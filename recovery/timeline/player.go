package timeline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// Player applies the rounds of a timeline to a state machine.
type Player struct {
	*fsm.Machine
	// Confirmed is the newest round whose root has matched the cluster's, and Compared the number of such rounds.
	Confirmed, Compared uint64

	timeline *Timeline
	progress func(string)
	// unpacked is the folder of a base that only this Player uses, or "".
	unpacked string
	// tolerate receives the roots that differ, which are then no errors. It may be nil.
	tolerate func(*MismatchError)
}

// Close frees the machine, and removes its unpacked base. Otherwise each span would leave a copy of the state behind.
func (p *Player) Close() error { return errors.Join(p.Machine.Close(), os.RemoveAll(p.unpacked)) }

// MismatchError reports a rebuilt state that is not the one which the cluster had.
type MismatchError struct {
	Source string
	// Confirmed is the last round before Round whose root has matched, or 0.
	Round, Confirmed uint64
	Got, Want        pagetrie.Hash
}

func (e *MismatchError) Error() string {
	text := fmt.Sprintf("%s: round %d has the root %.16s, but the cluster recorded %.16s",
		e.Source, e.Round, e.Got, e.Want)
	if e.Confirmed > 0 {
		text += fmt.Sprint("; the last round that agrees is ", e.Confirmed)
	}
	return text
}

// Round returns the number of the last applied round.
func (p *Player) Round() uint64 { return uint64(p.Latest().Round) }

// Advance applies the rounds up to a given one, and calls visit after each, unless that is nil. It returns visit's
// error, or a *MismatchError for the first root that differs.
func (p *Player) Advance(ctx context.Context, to uint64, visit func(*fsm.Round, *fsm.RoundResult) error) error {
	for r, err := range p.timeline.records(p.Round() + 1) {
		if err := cmp.Or(err, context.Cause(ctx)); err != nil {
			return err
		}
		if r.Round > to {
			break
		}
		round, recorded, err := r.Decode()
		if err := cmp.Or(err, p.Compare(recorded)); err != nil {
			return err
		}
		if round == nil {
			continue
		}

		if p.tolerate != nil {
			round.Attested = fsm.Attestation{} // a mismatch would stop the machine
		}
		p.progress(fmt.Sprintf("replaying round %d of %d", r.Round, to))
		result, err := p.ApplyRound(r.Index, round)
		if err != nil {
			return fmt.Errorf("replay round %d of %s: %w", r.Round, p.timeline.Name, err)
		}
		if visit != nil {
			if err := visit(round, result); err != nil {
				return err
			}
		}
	}
	return p.Verify()
}

// Verify compares the newest root with the cluster's, which only a later record holds. Confirmed tells if there is one.
func (p *Player) Verify() error {
	point, err := p.timeline.Point(p.Round())
	if err != nil || point.Root == nil {
		return err
	}
	return p.Compare(fsm.Attestation{Round: p.Latest().Round, Root: *point.Root})
}

// Compare returns a *MismatchError if the Player has had another root after a round.
func (p *Player) Compare(recorded fsm.Attestation) error {
	own := p.Roots(recorded.Round, 1)
	round := uint64(recorded.Round)
	switch {
	case round == 0 || len(own) == 0 || own[0].Round != recorded.Round:
	case own[0].Root != recorded.Root:
		mismatch := &MismatchError{Source: p.timeline.Name, Round: round, Confirmed: min(p.Confirmed, round-1),
			Got: own[0].Root, Want: recorded.Root}
		if p.tolerate == nil {
			return mismatch
		}
		p.tolerate(mismatch)
	case round > p.Confirmed:
		p.Confirmed = round
		p.Compared++
	}
	return nil
}
