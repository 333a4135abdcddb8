package check

import (
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
)

const corruptionDoc = `A checkpoint that the harness has corrupted is rejected. A node that starts from it verifies
it, and quarantines it within 10 s of running. No replica installs it from that node unless it was rewritten. A stream
that was read before the corruption is valid, however late it arrives. So is one whose corruption lies only in pages
that later layers have replaced, since it leaves those out. Judged by damaged, checkpoint, checkpoint-refused, started,
install-sent, install-begin and installed events, and by those that show a node running.`

// corruption is the checker which verifies that nodes reject corrupt checkpoints.
type corruption struct {
	damaged map[stored]history.Event
	// trusted holds the nodes that are running on a corrupt checkpoint and have not rejected it yet.
	trusted map[uint8]*trust
	// streams holds the checkpoint that each node is receiving, with any corruption.
	streams map[uint8]stream
	// sent maps the number of each checkpoint transfer to its source, and to any corruption that the checkpoint had
	// when its sender read it.
	sent    map[uint64]stream
	checked uint64
}

// trust tracks a node that started from a corrupt checkpoint.
type trust struct {
	injected history.Event
	// time of the node's newest event
	last  time.Duration
	heard time.Duration // how long the node has run, judging by its events
}

// verifiedWithin is how long a node may run on a corrupt checkpoint before it must have detected the corruption.
// Running time is the sum of the gaps between the node's events. Each gap is capped at one second (silence), so that a
// long pause of the node does not count in full.
const (
	verifiedWithin = 10 * time.Second
	silence        = time.Second
)

// stored identifies a checkpoint on a node's disk, by node and log index.
type stored struct {
	node  uint8
	index uint64
}

type stream struct {
	from stored
	// injected is the event that corrupted the checkpoint before its sender read it (or, if that time is unknown,
	// before the transfer began). It is zero if the checkpoint was intact.
	injected history.Event
}

func startCorruption(*Suite) checker {
	return &corruption{damaged: map[stored]history.Event{}, trusted: map[uint8]*trust{}, streams: map[uint8]stream{},
		sent: map[uint64]stream{}}
}

func (c *corruption) observe(e *history.Event) *Violation {
	own := stored{e.Node, e.Index}
	switch e.Kind {
	case history.Damaged:
		if e.Index != 0 {
			c.checked++
			if _, again := c.damaged[own]; !again || isInStream(e) {
				c.damaged[own] = *e
			}
		}
	case history.Published:
		delete(c.damaged, own)
	case history.CheckpointRefused, history.Crashed, history.Stopped, history.Panicked, history.Diverged:
		if e.Peer == 0 { // else it was a peer's
			delete(c.trusted, e.Node)
		}
	case history.Started:
		delete(c.streams, e.Node)
		delete(c.trusted, e.Node)
		if injected, ok := c.damaged[own]; ok && e.Index != 0 {
			c.trusted[e.Node] = &trust{injected: injected, last: e.At}
		}
	case history.InstallSent:
		c.sent[e.Sequence] = stream{own, c.damaged[own]}
	case history.InstallBegin:
		s, known := c.sent[e.Sequence]
		if !known {
			from := stored{e.Peer, e.Index}
			s = stream{from, c.damaged[from]}
		}
		c.streams[e.Node] = s
	case history.Installed:
		s := c.streams[e.Node]
		delete(c.streams, e.Node)
		if s.from.index == e.Index && isInStream(&s.injected) {
			return broken(e, "node %d installed the checkpoint at entry %d from node %d, where it was corrupted (%s)",
				e.Node, e.Index,
				s.from.node, s.injected.Text).against(s.injected)
		}
	}
	return c.stillTrusted(e)
}

// isInStream reports whether e, which may be zero, has corrupted bytes that a stream of the checkpoint depends on.
func isInStream(e *history.Event) bool {
	return e.Kind != 0 && !strings.HasSuffix(e.Text, history.InSupersededPages)
}

// stillTrusted returns a violation if e's node has run on a corrupt checkpoint for verifiedWithin without rejecting it.
func (c *corruption) stillTrusted(e *history.Event) *Violation {
	t := c.trusted[e.Node]
	if t == nil {
		return nil
	}
	t.heard += min(e.At-t.last, silence)
	if t.last = e.At; t.heard < verifiedWithin {
		return nil
	}
	delete(c.trusted, e.Node)
	return broken(e, "node %d has run for %v on its checkpoint at entry %d, which was corrupted (%s), and has not "+
		"refused it", e.Node,
		t.heard, t.injected.Index, t.injected.Text).against(t.injected)
}

func (c *corruption) finish() Finding { return seen(c.checked, "corrupted checkpoints checked") }
