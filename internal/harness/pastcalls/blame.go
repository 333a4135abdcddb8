package pastcalls

import (
	"context"
	"errors"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/harness/timeline"
)

// maxScanned is the most messages that blame tries in order. Bisecting can pass over a change that is undone.
const maxScanned = 8

// blame finds the message that changes the field, in an interval of one round. A machine shows its state only between
// rounds, so it runs the round with only its first messages.
func (s *Search) blame(ctx context.Context, t *timeline.Timeline, in *interval, c *Change) error {
	installed := programs{}
	d := in.difference

	// Even no message may change the field: timers run in any round.
	lastSame, firstChanged := -1, len(in.round.Messages)
	for firstChanged-lastSame > 1 {
		middle := (lastSame + firstChanged) / 2
		if len(in.round.Messages) <= maxScanned {
			middle = lastSame + 1
		}

		p, err := s.Runner.Open(t, in.from)
		if err != nil {
			return err
		}
		found, err := s.tryPrefix(ctx, p, in, middle)
		if err == nil && found == nil {
			err = installed.refresh(p.Machine) // the modules that the next message meets
		}
		if err := errors.Join(err, p.Close()); err != nil {
			return err
		}

		if found == nil {
			lastSame = middle
			continue
		}
		firstChanged = middle
		d = found
	}

	*c = Change{Path: c.Path, Caveats: c.Caveats, Changed: true, Source: t.Name, Round: uint64(in.result.Round),
		Program: d.program, Changes: d.List, More: d.More}
	if at := firstChanged - 1; at >= 0 && isCall(&in.round.Messages[at]) {
		m := &in.round.Messages[at]
		p := installed.named(m.Canister)
		c.Call = p.newCall(c.Round, in.round, m)
		p.addResult(c.Call, m, &in.result.Results[at])
		c.Earlier = countCalls(in.round.Messages[:at])
	}
	return nil
}

// tryPrefix applies the interval's round with only its first n messages, and returns how that changes the field.
func (s *Search) tryPrefix(ctx context.Context, p *timeline.Player, in *interval, n int) (*difference, error) {
	before, err := p.View(ctx, fsm.NewestRound)
	if err != nil {
		return nil, err
	}
	defer before.Release()

	prefix := &fsm.Round{Time: in.round.Time, Messages: in.round.Messages[:n]}
	if _, err := p.ApplyRound(in.result.Index, prefix); err != nil {
		return nil, err
	}
	after, err := p.View(ctx, fsm.NewestRound)
	if err != nil {
		return nil, err
	}
	defer after.Release()
	return s.field.compare(before, after)
}
