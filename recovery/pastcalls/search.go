package pastcalls

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/recovery/timeline"
)

// Even the lookup of one key reads its whole map, so a large state cannot be compared after every round. These budgets
// are in gostate's steps and not in time, so that a search is repeatable.
const (
	// stepsPerPass allows for some seconds of comparing, and stepsPerRound for about as long as the replay takes.
	stepsPerPass  = 100_000_000
	stepsPerRound = 10_000
	// minSamples is the least number of comparisons in a pass. So each pass narrows the range by at least that factor.
	minSamples = 16
)

// Search finds the first call that changes a field.
type Search struct {
	Runner *timeline.Runner
	// Path and Familiar are as in gostate.Compare.
	Path     string
	Familiar bool
	// Steps is the budget of one pass for its comparisons. 0 means a default that grows with the rounds.
	Steps int64
	// Warn is called if the first state lacks the path, which may be a typo or a key that comes later.
	Warn func(string)

	field field
	// widest is the most rounds between two comparisons. batched reports whether a round had several calls.
	widest  uint64
	batched bool
}

// Change is the result of a Search, and the JSON of `cluster replay --until-changed`.
type Change struct {
	Path    string `json:"path"`
	Changed bool   `json:"changed"`
	// Before is the last round with the old value, and Source the folder of its history or replica. Round is the first
	// with the new value. They are adjacent unless InGap is set.
	Source string `json:"source,omitempty"`
	Before uint64 `json:"before,omitempty"`
	Round  uint64 `json:"round,omitempty"`
	InGap  bool   `json:"in_gap,omitempty"`
	// Edit is the first change. Earlier counts the calls before it in its round, and Later has the changes after it.
	Edit
	Earlier int    `json:"earlier_calls,omitempty"`
	Later   []Edit `json:"later,omitempty"`
	// Caveats are the reasons why a change can have been missed.
	Caveats []string `json:"caveats"`
}

// Edit is how one call has changed the field.
type Edit struct {
	Program string `json:"program,omitempty"`
	// Call is nil for a change in a gap, and for one by a timer or another canister.
	Call    *Call            `json:"call,omitempty"`
	Changes []gostate.Change `json:"changes,omitempty"`
	More    uint64           `json:"more,omitempty"`
}

// Run searches one or more ranges in order. It is an error if no state has the path.
func (s *Search) Run(ctx context.Context, ranges []timeline.Range) (*Change, error) {
	if err := gostate.CheckPath(s.Path); err != nil {
		return nil, err
	}
	for i, r := range ranges[1:] {
		if r.Timeline != ranges[i].Timeline && r.First <= ranges[i].Last {
			return nil, fmt.Errorf("the cluster went back, so round numbers repeat: search %s and %s one at a time",
				ranges[i].Name, r.Name)
		}
	}
	s.field = field{path: s.Path, familiar: s.Familiar, opened: map[canister.ModuleHash]openedModule{}}

	c := &Change{Path: s.Path, Caveats: []string{}}
	if err := s.searchRanges(ctx, ranges, c); err != nil {
		return nil, err
	}
	if !s.field.exists {
		return nil, fmt.Errorf("no state that was compared has %s: %w", s.Path,
			cmp.Or(s.field.missing, errors.New("no program was built from a Go package")))
	}

	switch {
	case s.widest > 1:
		c.Caveats = append(c.Caveats, fmt.Sprintf("a change that was undone within %d rounds can have been missed; "+
			"to look more closely, narrow the range with --since and --to", s.widest))
	case s.batched:
		c.Caveats = append(c.Caveats, "a change that another call of the same round has undone can have been missed")
	}
	for _, part := range s.field.skipped {
		c.Caveats = append(c.Caveats, "not compared: "+part)
	}
	return c, nil
}

// searchRanges describes the first change in c.
func (s *Search) searchRanges(ctx context.Context, ranges []timeline.Range, c *Change) error {
	p, err := s.Runner.OpenAt(ctx, ranges[0].Timeline, ranges[0].After)
	if err != nil {
		return err
	}
	for i, r := range ranges {
		found, err := s.sample(ctx, p, r.To)
		isLast := i+1 == len(ranges)
		if err != nil || found != nil || isLast {
			if err := errors.Join(err, p.Close()); err != nil || found == nil {
				return err
			}
			return s.narrow(ctx, r.Timeline, found, c)
		}

		// The calls in a gap are unknown, but the states on both sides are not.
		next := ranges[i+1]
		beyond, err := s.Runner.OpenAt(ctx, next.Timeline, next.After)
		if err != nil {
			return errors.Join(err, p.Close())
		}
		edit, err := s.field.compareMachines(ctx, p.Machine, beyond.Machine)
		if err := errors.Join(err, p.Close()); err != nil {
			return errors.Join(err, beyond.Close())
		}
		if edit != nil {
			*c = Change{Path: c.Path, Caveats: c.Caveats, Changed: true, Source: r.Name, Before: r.To,
				Round: next.After, InGap: true, Edit: *edit}
			return beyond.Close()
		}
		c.Caveats = append(c.Caveats, fmt.Sprintf("a change that was undone within the gap between rounds %d and %d "+
			"can have been missed", r.To, next.After))
		p = beyond
	}
	return nil
}

// narrow replays ever shorter parts of an interval, until it has one round, and then describes that in c.
func (s *Search) narrow(ctx context.Context, t *timeline.Timeline, in *interval, c *Change) error {
	for uint64(in.result.Round) > in.from.Round+1 {
		p, err := s.Runner.Open(t, in.from)
		if err != nil {
			return err
		}
		shorter, err := s.sample(ctx, p, uint64(in.result.Round))
		if err := errors.Join(err, p.Close(), os.RemoveAll(in.from.Checkpoint)); err != nil {
			return err
		}
		if shorter == nil {
			return fmt.Errorf("%s differs between rounds %d and %d, but no part of them changes it", s.Path,
				in.from.Round, in.result.Round)
		}
		in = shorter
	}
	return s.blame(ctx, t, in, c)
}

// interval is a state with the old value, and a later round after which the value differs.
type interval struct {
	from   *timeline.Start
	round  *fsm.Round
	result *fsm.RoundResult
}

var errFound = errors.New("the field has changed")

// sample advances p, and compares the field as often as the budget allows. It returns nil if it saw no change.
func (s *Search) sample(ctx context.Context, p *timeline.Player, to uint64) (found *interval, err error) {
	before, err := p.View(ctx, fsm.NewestRound)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, before.Release()) }()

	// Comparing the first state with itself tells the cost, and whether it has the path.
	if _, err := s.field.compare(before, before); err != nil {
		return nil, err
	}
	if !s.field.exists && s.field.missing != nil {
		s.Warn(fmt.Sprintf("searching for the call that adds the path, which is missing after round %d: %v",
			p.Round(), s.field.missing))
	}

	rounds, compared := to-p.Round(), p.Round()
	err = p.Advance(ctx, to, func(round *fsm.Round, result *fsm.RoundResult) error {
		s.batched = s.batched || countCalls(round.Messages) > 1
		if p.Round() < min(to, compared+s.stride(rounds)) {
			return nil
		}
		s.widest = max(s.widest, p.Round()-compared)

		after, err := p.View(ctx, fsm.NewestRound)
		if err != nil {
			return err
		}
		edit, err := s.field.compare(before, after)
		if edit != nil {
			found = &interval{round: round, result: result}
			return cmp.Or(after.Release(), p.Verify(), errFound)
		}
		// The newer state takes over, so that the pages of the older one are freed.
		before, after = after, before
		compared = p.Round()
		return errors.Join(err, after.Release())
	})
	if err != errFound {
		return nil, err
	}
	found.from, err = s.Runner.Save(before)
	return found, err
}

// stride returns the distance between two comparisons, in a pass over a number of rounds.
func (s *Search) stride(rounds uint64) uint64 {
	budget := cmp.Or(s.Steps, stepsPerPass+stepsPerRound*int64(rounds))
	samples := uint64(max(minSamples, budget/max(s.field.steps, 1)))
	return (rounds + samples - 1) / samples
}

func countCalls(messages []fsm.Message) (n int) {
	for i := range messages {
		if isCall(&messages[i]) {
			n++
		}
	}
	return n
}
