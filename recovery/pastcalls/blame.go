package pastcalls

import (
	"context"
	"errors"
	"fmt"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/recovery/timeline"
)

const (
	// maxScanned is the size of a round up to which every message is tried. In a larger one, a run of messages that
	// leaves the value as it was is skipped.
	maxScanned = 8
	// maxEdits bounds the changes that are traced within a round. Each takes a new machine.
	maxEdits = 32
)

// blamer finds the messages that change the field, in an interval of one round. A machine shows its state only between
// rounds, so it runs the round repeatedly with only its first messages.
type blamer struct {
	*Search
	*interval
	ctx       context.Context
	timeline  *timeline.Timeline
	installed programs
	edits     []Edit
	// earlier counts the calls before the first edit.
	earlier int
}

// prefix is the state after the first messages of the round.
type prefix struct {
	*timeline.Player
	messages int
}

// beforeRound is prefix.messages for the state before the round. Even a round without messages runs timers.
const beforeRound = -1

// blame describes the changes of an interval's round in c.
func (s *Search) blame(ctx context.Context, t *timeline.Timeline, in *interval, c *Change) error {
	b := &blamer{Search: s, interval: in, ctx: ctx, timeline: t, installed: programs{}}
	err := b.withPrefix(beforeRound, func(first prefix) error {
		return b.withPrefix(len(in.round.Messages), func(last prefix) error { return b.bisect(first, last) })
	})
	if err != nil {
		return err
	}
	if len(b.edits) == 0 {
		return fmt.Errorf("round %d changes %s, but no single call does", in.result.Round, s.Path)
	}

	*c = Change{Path: c.Path, Caveats: c.Caveats, Changed: true, Source: t.Name, Before: in.from.Round,
		Round: uint64(in.result.Round), Edit: b.edits[0], Earlier: b.earlier, Later: b.edits[1:]}
	if len(b.edits) == maxEdits {
		c.Caveats = append(c.Caveats, fmt.Sprintf("only the first %d changes in round %d are shown; "+
			"--calls lists its other calls", maxEdits, c.Round))
	}
	return nil
}

func (b *blamer) withPrefix(messages int, do func(prefix) error) (err error) {
	b.Runner.Progress(fmt.Sprint("trying the calls of round ", b.result.Round))
	p, err := b.Runner.Open(b.timeline, b.from)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.Close()) }()

	if messages != beforeRound {
		round := &fsm.Round{Time: b.round.Time, Messages: b.round.Messages[:messages], Entropy: b.round.Entropy}
		if _, err := p.ApplyRound(b.result.Index, round); err != nil {
			return err
		}
	}
	return do(prefix{Player: p, messages: messages})
}

// bisect adds the edits between two prefixes, in order.
func (b *blamer) bisect(first, last prefix) error {
	if len(b.edits) == maxEdits {
		return nil
	}
	isOneStep := last.messages == first.messages+1
	if isOneStep || len(b.round.Messages) > maxScanned {
		edit, err := b.field.compareMachines(b.ctx, first.Machine, last.Machine)
		if err != nil || edit == nil {
			return err
		}
		if isOneStep {
			return b.add(*edit, first)
		}
	}

	return b.withPrefix((first.messages+last.messages)/2, func(middle prefix) error {
		if err := b.bisect(first, middle); err != nil {
			return err
		}
		return b.bisect(middle, last)
	})
}

// add records an edit by the message that follows a prefix.
func (b *blamer) add(edit Edit, before prefix) error {
	if at := before.messages; at != beforeRound && isCall(&b.round.Messages[at]) {
		if err := b.installed.refresh(before.Machine); err != nil {
			return err
		}
		m := &b.round.Messages[at]
		p := b.installed.named(m.Canister)
		edit.Call = p.newCall(uint64(b.result.Round), b.round, m)
		p.addResult(edit.Call, m, &b.result.Results[at])
	}

	if len(b.edits) == 0 {
		b.earlier = countCalls(b.round.Messages[:max(before.messages, 0)])
	}
	b.edits = append(b.edits, edit)
	return nil
}
