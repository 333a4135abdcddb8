package check

import (
	"maps"

	"github.com/lockstep-raft/lockstep/chaos/history"
)

const inspectionDoc = `Replicas answer an operator and a browser correctly, or not at all. Statuses, lists of roots,
held states and the rounds in a log show the roots that the replicas computed. Pages of a held state match their
hashes, metrics and traces match the status and the response, a canister's web site is not stale, and invalid requests
are refused. The run is undecided if one kind of inspection is never answered. Judged by inspected and applied events,
in real runs with inspections=. In simulated runs with answers=all, an operator calls and manages a canister of its own
instead, and each result must be the one that a model of the canister predicts. In both, the audit after the
fault corrupt-page must find the page.`

// inspection is the checker of operators' requests to inspect a replica's state. It compares the roots in the answers
// with those that the replicas report for the same rounds.
type inspection struct {
	suite *Suite
	// waiting holds the first root that was shown for each round that no replica has reported yet.
	waiting map[uint64]history.Event
	checked uint64
	// unanswered describes an inspection that was never answered, or is "".
	unanswered string
}

func startInspection(s *Suite) checker {
	return &inspection{suite: s, waiting: map[uint64]history.Event{}}
}

func (c *inspection) observe(e *history.Event) *Violation {
	switch {
	case e.Kind == history.Applied:
		if shown, ok := c.waiting[e.Round]; ok {
			delete(c.waiting, e.Round)
			return c.compare(&shown, e)
		}
	case e.Kind != history.Inspected || isPoll(e):
	case e.Outcome == history.Refused:
		return broken(e, "%s", e.Words())
	case e.Outcome == history.Unknown:
		c.unanswered = e.Words()
	case !hasRoot(e):
		c.checked++
	default:
		if applied := c.suite.truth.first(e.Round); applied != nil {
			return c.compare(e, applied)
		}
		if shown, ok := c.waiting[e.Round]; ok {
			return c.compare(e, &shown)
		}
		if len(c.waiting) < maxWaiting {
			c.waiting[e.Round] = *e
		}
	}
	return nil
}

// compare compares the root that an inspection has shown with that of another event of the same round.
func (c *inspection) compare(shown, other *history.Event) *Violation {
	c.checked++
	if !hasRoot(other) || shown.Root == other.Root {
		return nil
	}
	return broken(shown, "node %d shows root %s for round %d (%s), node %d has root %s", shown.Node,
		history.ShortRoot(shown.Root), shown.Round, shown.Text, other.Node, history.ShortRoot(other.Root)).against(*other)
}

func (c *inspection) rollBack(to *history.Event) {
	maps.DeleteFunc(c.waiting, func(round uint64, _ history.Event) bool { return round > to.Round })
}

func (c *inspection) finish() Finding {
	f := seen(c.checked, "answers to inspections checked")
	if c.unanswered != "" {
		f.State, f.Reason = Open, c.unanswered
	}
	return f
}
