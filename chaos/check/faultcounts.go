package check

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/internal/text/plural"
)

const faultsFired = "faults-fired"

const firedDoc = `The plan's faults struck, and rare paths were reached. This check finds no violations: it reports
what a run has not tested. If the plan has faults and none had an effect, the run is undecided. Judged by fault-begin,
fault-end and mark events, and by others that show a rare path.`

// faultCounter counts the faults that had an effect and the rare paths that were reached.
type faultCounter struct {
	suite *Suite
	byID  map[uint32]*FaultCount
	order []uint32
	marks map[history.MarkName]uint64
	// leader is the latest leader, unknown holds messages with an unknown outcome, and damaged holds corrupt
	// checkpoints.
	leader  uint8
	unknown map[message]bool
	calls   map[uint64]message
	started map[uint8]history.Event
	damaged map[stored]bool
}

func startFired(s *Suite) checker {
	s.fired = &faultCounter{suite: s, byID: map[uint32]*FaultCount{}, marks: map[history.MarkName]uint64{},
		unknown: map[message]bool{},
		calls:   map[uint64]message{}, started: map[uint8]history.Event{}, damaged: map[stored]bool{}}
	return s.fired
}

func (c *faultCounter) observe(e *history.Event) *Violation {
	switch e.Kind {
	case history.FaultBegin, history.FaultEnd:
		c.fault(e)
	case history.Mark:
		c.marks[history.MarkName(e.Text)]++
	case history.Invoked, history.Returned, history.Executed:
		c.call(e)
	default:
		c.node(e)
	}
	return nil
}

func (c *faultCounter) fault(e *history.Event) {
	f := c.byID[e.Fault]
	if f == nil {
		f = &FaultCount{Fault: e.Fault}
		c.byID[e.Fault] = f
		c.order = append(c.order, e.Fault)
	}
	if e.Text != "" {
		f.Text = e.Text
	}
	f.Begun = f.Begun || e.Kind == history.FaultBegin
	f.Over = f.Over || e.Kind == history.FaultEnd
	f.Struck += e.Count
}

// call updates c.marks, the counts of rare code paths, for an event of a client's call. It counts unknown outcomes,
// messages that ran despite an unknown outcome, and duplicate messages.
func (c *faultCounter) call(e *history.Event) {
	m := message{e.Session, e.Sequence}
	switch e.Kind {
	case history.Invoked:
		if e.Session != 0 {
			c.calls[e.Op] = m
		}
	case history.Returned:
		m, ok := c.calls[e.Op]
		delete(c.calls, e.Op)
		if e.Outcome == history.Unknown {
			c.marks[history.MarkUnknown]++
			if uint64(len(c.unknown)) >= c.suite.cfg.Window { // most of them never run
				clear(c.unknown)
			}
			if ok {
				c.unknown[m] = true
			}
		}
	case history.Executed:
		switch {
		case e.Session == 0 || e.Ran == 0:
		case e.Ran != e.Round:
			c.marks[history.MarkDuplicate]++
		case c.unknown[m]:
			c.marks[history.MarkUnknownRan]++
			delete(c.unknown, m)
		}
	}
}

// node updates c.marks, the counts of rare code paths, for an event that a replica recorded.
func (c *faultCounter) node(e *history.Event) {
	switch e.Kind {
	case history.Installed:
		c.marks[history.MarkInstall]++
	case history.Truncated:
		c.marks[history.MarkTruncated]++
	case history.Started:
		c.started[e.Node] = *e
		if e.Index != 0 {
			c.marks[history.MarkRestored]++
		}
	case history.Applied:
		if s, ok := c.started[e.Node]; ok {
			delete(c.started, e.Node)
			if s.Index != 0 && e.Index <= s.To {
				c.marks[history.MarkReplayed]++
			}
		}
	case history.RoleChanged:
		if e.Role == history.Leader {
			if c.leader != 0 && c.leader != e.Node && len(c.suite.calls.open) > 0 {
				c.marks[history.MarkLeaderInFlight]++
			}
			c.leader = e.Node
		}
	case history.Damaged:
		c.damaged[stored{e.Node, e.Index}] = true
	case history.CheckpointRefused:
		if at := (stored{e.Node, e.Index}); c.damaged[at] || e.Peer != 0 && c.damaged[stored{e.Peer, e.Index}] {
			c.marks[history.MarkCheckpointBad]++
		}
	case history.Configured:
		c.marks[history.MarkMembers]++
	}
}

// faults returns the counts, in the order in which the faults began.
func (c *faultCounter) faults() []FaultCount {
	var all []FaultCount
	for _, id := range c.order {
		all = append(all, *c.byID[id])
	}
	return all
}

func (c *faultCounter) finish() Finding {
	var struck, none, open uint64
	for _, f := range c.byID {
		switch {
		case f.Struck > 0:
			struck++
		case f.Over:
			none++
		default:
			open++
		}
	}
	f, n := seen(struck, "faults that had an effect"), plural.Of(len(c.byID), "fault")
	planned := uint64(c.suite.cfg.Faults)
	cutShort := c.suite.early != "" || c.suite.first != nil // later faults might have had an effect

	switch { // a fault's effect count is known only when it ends
	case struck == 0 && none > 0 && open == 0 && !cutShort:
		f.State, f.Reason = Open, fmt.Sprintf("no fault had an effect (%s injected)", n)
	case len(c.byID) == 0 && planned > 0 && c.suite.ended && !cutShort:
		f.State = Open
		f.Reason = fmt.Sprintf("no fault had an effect (%s planned, none began)", plural.Of(planned, "fault"))
	case none > 0 && open > 0:
		f.Reason = fmt.Sprintf("%d of %s had none, %d still active at the end", none, n, open)
	case none > 0:
		f.Reason = fmt.Sprintf("%d of %s had none", none, n)
	case open > 0:
		f.Reason = fmt.Sprintf("%d of %s still active at the end", open, n)
	}
	return f
}
