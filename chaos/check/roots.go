package check

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/internal/text/plural"
)

const rootsDoc = `All replicas that applied a round have the same state root at the same log index. A round that is
applied again after a restart has the same root as before, clients see that root, and no replica reports a divergence.
Judged by applied, returned and diverged events. A round counts as compared once two replicas have reported it. The
run is undecided unless the newest round was compared. Older rounds that the other replicas skipped with a checkpoint
are covered by newer ones. Rounds in progress at the end are compared as far as they were reported, and not counted.`

// roots checks that the replicas agree on the root of each round.
type roots struct {
	suite *Suite
	// answers holds the responses to clients whose log index no replica has reported yet, by index. Their roots are
	// compared when one does.
	answers map[uint64]history.Event
}

func startRoots(s *Suite) checker { return &roots{suite: s, answers: map[uint64]history.Event{}} }

func (c *roots) observe(e *history.Event) *Violation {
	switch e.Kind {
	case history.Applied:
		return c.applied(e)
	case history.Returned:
		return c.answered(e)
	case history.Diverged:
		if !hasRoot(e) {
			return broken(e, "node %d found by itself that its state is wrong: %s", e.Node, e.Text)
		}
		v := broken(e, "node %d found by itself that its root after round %d is not the leader's: %s", e.Node, e.Round, e.Text)
		if first := c.suite.truth.first(e.Round); first != nil {
			v.Roots = []Witness{nodeWitness(first), nodeWitness(e)}
			v.against(*first)
		}
		return v
	}
	return nil
}

func (c *roots) applied(e *history.Event) *Violation {
	if answer, ok := c.answers[e.Index]; ok {
		delete(c.answers, e.Index)
		if hasRoot(e) && e.Root != answer.Root {
			return twoRoots(e, &answer)
		}
	}
	if first := c.suite.truth.first(e.Round); first != nil && first.Index != e.Index {
		return broken(e, "round %d is entry %d on node %d and entry %d on node %d", e.Round, first.Index, first.Node,
			e.Index, e.Node).against(*first)
	}
	return c.compare(e.Round, e)
}

// answered compares the root in a response to a client with the replicas' root for the round at log index e.Index. If
// no replica has reported that round yet, it keeps the response for later.
func (c *roots) answered(e *history.Event) *Violation {
	if e.Outcome != history.OK || !hasRoot(e) || e.Index == 0 {
		return nil
	}
	round, ok := c.suite.truth.byIndex.get(keyOf(e.Index))
	if !ok {
		if len(c.answers) < 1<<16 { // bounds the responses whose rounds no replica ever reports
			c.answers[e.Index] = *e
		}
		return nil
	}
	return c.compare(round, e)
}

// compare compares an event's root with the root first reported for its round.
func (c *roots) compare(round uint64, e *history.Event) *Violation {
	if hasRoot(e) && c.suite.truth.At(round).Contradicts(e.Root) {
		return twoRoots(c.suite.truth.first(round), e)
	}
	return nil
}

// twoRoots returns the violation for two events that report different roots for one round.
func twoRoots(applied, other *history.Event) *Violation {
	one, two := nodeWitness(applied), nodeWitness(other)
	v := broken(other, "round %d: %s has root %s, %s has root %s", applied.Round, one.Who, history.ShortRoot(applied.Root),
		two.Who, history.ShortRoot(other.Root)).against(*applied)
	v.Round, v.Index, v.Roots = applied.Round, applied.Index, []Witness{one, two}
	return v
}

func nodeWitness(e *history.Event) Witness {
	who := fmt.Sprintf("node %d", e.Node)
	switch {
	case e.Kind == history.Returned:
		who = fmt.Sprintf("the answer to call %d", e.Op)
	case e.Kind != history.Applied && e.Kind != history.Diverged:
		who += "'s checkpoint"
	}
	return witness(who, e.Root)
}

func (c *roots) finish() Finding {
	truth := c.suite.truth
	counts := truth.Counts(truth.Newest())
	f := Finding{State: Held, Checked: counts.Compared(), Of: "rounds compared between replicas"}
	older := counts.Witnessed[1] - min(counts.Witnessed[1], truth.Newest()-truth.Vouched())
	switch {
	case c.suite.cfg.Header.Replicas == 1:
		f.State, f.Reason = Open, "a single replica has no other replica to be compared with"
	case f.Checked == 0:
		f.State, f.Reason = Open, "no round was reported by two replicas"
	case truth.Vouched() < c.suite.rounds():
		f.State, f.Reason = Open, fmt.Sprintf("the newest round, %d, was reported by one replica only", truth.Newest())
	case older > 0:
		f.Reason = fmt.Sprintf("%s by one replica only; newer ones by more",
			plural.Irregular(older, "round was reported", "rounds were reported"))
	}
	return f
}
