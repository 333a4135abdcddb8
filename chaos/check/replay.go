package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

const replayDoc = `Replaying the committed log on another state machine yields the same roots and replies. Replays
start from the empty state and from the run's checkpoints, with other options than the replicas had. A simulated run
also keeps samples of the checkpoints that it writes. Each must be valid, restore to its root, and run the rounds that
followed it. Judged against applied, executed and returned events. With answers=, the run also replays a log that an
earlier release has recorded, which must give that release's roots and results, and leak no page. Generated
checkpoints are then merged, sent and corrupted, and compared with a model.`

// Replay replays part of the run's committed log.
type Replay struct {
	// Name describes the replay's starting state and options, as in "empty state, tracker=compare".
	Name string
	// Run performs the replay and calls visit after each round, in order. If visit returns an error, Run stops and
	// returns it.
	Run func(ctx context.Context, visit func(Replayed) error) error
}

// Replayed is the outcome of one replayed round.
type Replayed struct {
	Round, Index uint64
	Root         pagetrie.Hash
	// Results holds the outcomes of the round's session messages. Messages without a session may be omitted.
	Results []Result
	// From, if not "", describes the starting state in place of Replay.Name, for a replay that has several.
	From string
	// Err, if not nil, is why the starting state could not be restored, or could not run the round after Round. It is
	// a violation.
	Err error
	// Skipped, if not "", names a step that the replay has left out, and why. The verdict lists it. The value then
	// stands for no round.
	Skipped string
}

// Result is the outcome of one message in a replayed round.
type Result struct {
	Session, Sequence uint64
	// Ran is the round in which the message first ran; see history.Event.Ran. Reply is the digest of the reply, or 0 if
	// it is unknown and must not be compared.
	Ran   uint64
	Reply history.Digest
}

// replayed is the checker which verifies that replaying the log reproduces the run's roots and replies.
type replayed struct {
	suite   *Suite
	replies *table[history.Event]
}

func startReplayed(s *Suite) checker {
	return &replayed{suite: s, replies: newTable((*coder).event)}
}

func (c *replayed) observe(e *history.Event) *Violation {
	if e.Kind == history.Executed && e.Session != 0 && e.Ran != 0 && e.Digest != 0 && len(c.suite.cfg.Replays) > 0 {
		c.replies.put(rowKey{e.Session, e.Sequence}, *e)
	}
	return nil
}

func (c *replayed) finish() Finding {
	return Finding{State: Unseen, Of: "rounds repeated", Reason: "the runner supplied no replay"}
}

// mismatch wraps a Violation as an error, so that the visit function of a Replay can return it and stop the replay.
type mismatch struct{ *Violation }

func (m mismatch) Error() string { return m.Sentence }

// run runs the replays.
func (c *replayed) run(ctx context.Context) Finding {
	f := c.finish()
	var skipped []string
	for _, r := range c.suite.cfg.Replays {
		f.State, f.Reason, f.Outside = Held, "", true
		before := f.Checked
		err := r.Run(ctx, func(got Replayed) error {
			if got.Skipped != "" {
				skipped = append(skipped, got.Skipped)
				return nil
			}
			f.Checked++
			if v := c.compare(cmp.Or(got.From, r.Name), &got); v != nil {
				return mismatch{v}
			}
			return nil
		})
		if m, ok := errors.AsType[mismatch](err); ok {
			f.State, f.Violation = Broken, m.Violation
			return f
		}
		if err != nil {
			f.State, f.Reason = Open, fmt.Sprintf("replay from %s: %v", r.Name, err)
			return f
		}
		if f.Checked == before {
			f.State, f.Reason = Open, fmt.Sprintf("the replay from %s covered no round", r.Name)
			return f
		}
	}
	if len(skipped) > 0 {
		f.Reason = skippedPrefix + strings.Join(slices.Compact(skipped), "; ")
	}
	return f
}

// skippedPrefix begins the Reason of a finding that has held although steps were left out.
const skippedPrefix = "Not run: "

func (c *replayed) compare(name string, got *Replayed) *Violation {
	if got.Err != nil {
		at := cmp.Or(c.suite.truth.first(got.Round), &history.Event{Kind: history.Note, Text: name, Round: got.Round})
		return broken(at, "the replay from %s fails: %v", name, got.Err)
	}
	if want := c.suite.truth.first(got.Round); want != nil {
		if c.suite.truth.At(got.Round).Contradicts(got.Root) {
			v := broken(want, "round %d: replayed from %s it has root %s, node %d had root %s", got.Round, name,
				history.ShortRoot(got.Root), want.Node, history.ShortRoot(want.Root))
			v.Roots = []Witness{nodeWitness(want), witness("the replay from "+name, got.Root)}
			return v
		}
		if got.Index != 0 && got.Index != want.Index {
			return broken(want, "round %d: replayed from %s it is entry %d, on node %d it was entry %d", got.Round,
				name, got.Index,
				want.Node, want.Index)
		}
	}
	for _, r := range got.Results {
		e, ok := c.replies.get(rowKey{r.Session, r.Sequence})
		if ok && r.Ran == e.Ran && r.Reply != 0 && r.Reply != e.Digest {
			return broken(&e, "message %d of session %d: replayed from %s it has the reply %s, node %d had %s",
				r.Sequence, r.Session,
				name, r.Reply, e.Node, e.Digest)
		}
	}
	return nil
}
