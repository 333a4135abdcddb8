package check

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/internal/text/plural"
)

const orderDoc = `A replica applies rounds in order, without gaps or repeats, at growing log indexes. The exceptions
are a restart, which returns it to a checkpoint, and the installation of a checkpoint that is not older than its
state. Judged by applied, started and installed events. With real processes a gap is only counted, because
histories of release 0.3.0 and earlier may omit rounds.`

// order is the checker which verifies that replicas apply rounds in order.
type order struct {
	real  bool
	nodes []applying
	// checked counts the applied rounds that were checked. unseen counts the rounds that replica processes applied
	// without reporting them.
	checked, unseen uint64
}

// applying holds the last event that showed a replica's position in the log. It is valid only if known is set.
type applying struct {
	last  history.Event
	known bool
}

func startOrder(s *Suite) checker {
	return &order{real: s.cfg.Header.Layer == "real", nodes: make([]applying, s.cfg.Header.Replicas)}
}

func (c *order) observe(e *history.Event) *Violation {
	switch e.Kind {
	case history.Started:
		c.nodes[e.Node-1] = applying{last: *e, known: !c.real || e.Index != 0}
	case history.Installed:
		return c.installed(e, &c.nodes[e.Node-1])
	case history.Applied:
		return c.applied(e, &c.nodes[e.Node-1])
	}
	return nil
}

func (c *order) installed(e *history.Event, n *applying) *Violation {
	last := n.last
	if n.known && (e.Index < last.Index || e.Round < last.Round) {
		return broken(e, "node %d had applied round %d (entry %d) and was taken back to a checkpoint of round %d (entry %d)",
			e.Node, last.Round, last.Index, e.Round, e.Index).against(last)
	}
	n.last, n.known = *e, true
	return nil
}

func (c *order) applied(e *history.Event, n *applying) *Violation {
	last, known := n.last, n.known
	n.last, n.known = *e, true
	c.checked++
	switch {
	case !known:
		return nil
	case e.Round <= last.Round:
		return broken(e, "node %d applied round %d again or late: it was at round %d", e.Node, e.Round, last.Round).against(last)
	case e.Index <= last.Index:
		return broken(e, "node %d applied round %d at entry %d, after entry %d", e.Node, e.Round, e.Index, last.Index).against(last)
	case e.Round == last.Round+1:
		return nil
	case c.real:
		c.unseen += e.Round - last.Round - 1
		return nil
	}
	return broken(e, "node %d applied round %d after round %d: the rounds in between are missing", e.Node, e.Round,
		last.Round).against(last)
}

func (c *order) finish() Finding {
	f := Finding{State: Held, Checked: c.checked, Of: "applied rounds in order"}
	switch {
	case c.checked == 0:
		f.State, f.Reason = Open, "no round was applied"
	case c.unseen > 0:
		f.Reason = fmt.Sprintf("%s not seen", plural.Irregular(c.unseen, "round was", "rounds were"))
	}
	return f
}
