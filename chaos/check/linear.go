package check

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/chaos/history"
)

const linearDoc = `The order of the calls is linearizable, with the rounds as their order. This check does not judge
whether a reply is right: only a Go test's model does, as the check "model". Each response names its round. If a
call began after another had returned, an update must have a later round, and a query a round that is not older. An
update with an unknown outcome, if it ran, must have run after everything that was answered before it was sent. The
check costs a few map operations a call. It always decides, unless the history is truncated. Judged by invoked,
returned, executed and applied events. Untracked queries are only counted.`

// linear checks linearizability, using round numbers as the order of calls.
type linear struct {
	suite *Suite
	// now is the lower bound on rounds for a call that starts now, derived from all calls answered so far.
	now   floor
	calls map[uint64]begun
	// firsts maps each session to its newest message, with the lower bound on rounds from when that message was first
	// sent. A resent message is checked against that bound, since it may have run for an earlier attempt.
	firsts  map[uint64]first
	checked uint64
	// far is the Returned event with the highest round so far.
	far history.Event
}

// floor is a lower bound on the round that a new call may observe. wrote is the newest round in which an acknowledged
// update ran, and read the newest round whose state an answered query read.
type floor struct {
	wrote, read       uint64
	wroteBy, readWith uint64 // the calls (Event.Op) that set wrote and read
}

type begun struct {
	floor
	class             history.Class
	session, sequence uint64
}

type first struct {
	sequence uint64
	floor
}

func startLinear(s *Suite) checker {
	return &linear{suite: s, calls: map[uint64]begun{}, firsts: map[uint64]first{}}
}

func (c *linear) observe(e *history.Event) *Violation {
	switch e.Kind {
	case history.Invoked:
		c.invoked(e)
	case history.Returned:
		b, ok := c.calls[e.Op]
		if !ok {
			return nil
		}
		delete(c.calls, e.Op)
		if e.Outcome == history.OK && e.Round != 0 && b.class != history.StaleQuery {
			return c.returned(e, b)
		}
	case history.Executed:
		return c.executed(e)
	}
	return nil
}

// observeCommand implements commandChecker. A message in a session may repeat an earlier one, so its round has no
// lower bound.
func (c *linear) observeCommand(e *history.Event) *Violation {
	if e.Kind == history.Invoked && e.Session != 0 {
		c.calls[e.Op] = begun{class: e.Class}
		return nil
	}
	return c.observe(e)
}

func (c *linear) invoked(e *history.Event) {
	b := begun{floor: c.now, class: e.Class, session: e.Session, sequence: e.Sequence}
	if e.Class == history.Update && e.Session != 0 {
		switch f := c.firsts[e.Session]; {
		case f.sequence == e.Sequence:
			b.floor = f.floor
		case f.sequence > e.Sequence: // sent again after a newer one: nothing is known about its first call
			b.floor = floor{}
		default:
			c.firsts[e.Session] = first{e.Sequence, c.now}
		}
	}
	c.calls[e.Op] = b
}

func (c *linear) returned(e *history.Event, b begun) *Violation {
	c.checked++
	if e.Round > c.far.Round && !e.Command { // a run waits only until its own clients' rounds are reported
		c.far = *e
	}
	if b.class == history.Query {
		if e.Round > c.now.read {
			c.now.read, c.now.readWith = e.Round, e.Op
		}
		switch {
		case e.Round < b.wrote:
			return c.early(e, "query %d read the state after round %d; before it began, message %d had been answered from round %d", b.wroteBy, b.wrote)
		case e.Round < b.read:
			return c.early(e, "query %d read the state after round %d; before it began, query %d had read the one after round %d", b.readWith, b.read)
		}
		return nil
	}
	if e.Round > c.now.wrote {
		c.now.wrote, c.now.wroteBy = e.Round, e.Op
	}
	return c.wrote(e, &b.floor, fmt.Sprintf("message %d ran", e.Op))
}

// wrote checks that a message ran in a later round than any call that was answered before the message was sent.
func (c *linear) wrote(e *history.Event, f *floor, what string) *Violation {
	switch {
	case e.Round <= f.wrote:
		return with(broken(e, "%s in round %d; before it was sent, message %d had been answered from round %d", what, e.Round,
			f.wroteBy, f.wrote), f.wroteBy)
	case e.Round <= f.read:
		return with(broken(e, "%s in round %d; before it was sent, query %d had read the state after round %d without it", what, e.Round,
			f.readWith, f.read), f.readWith)
	}
	return nil
}

func (c *linear) early(e *history.Event, format string, call, round uint64) *Violation {
	return with(broken(e, format, e.Op, e.Round, call, round), call)
}

func with(v *Violation, call uint64) *Violation {
	v.Calls = append(v.Calls, call)
	return v
}

// executed applies the linearizability check of wrote to an Executed event. This also covers messages whose client
// never got a response.
func (c *linear) executed(e *history.Event) *Violation {
	f, ok := c.firsts[e.Session]
	if e.Session == 0 || e.Ran != e.Round || !ok || f.sequence != e.Sequence {
		return nil
	}
	return c.wrote(e, &f.floor, fmt.Sprintf("message %d of session %d ran", e.Sequence, e.Session))
}

func (c *linear) finish() Finding {
	f := Finding{State: Held, Checked: c.checked, Of: "calls in the order of their rounds",
		Reason: "judges only the order; no model judged the replies"}
	if c.suite.cfg.Header.Model {
		f.Reason = `judges only the order; see the check "model" for the replies`
	}
	newest := c.suite.truth.Newest()
	switch {
	case c.checked == 0:
		f.State, f.Reason = Open, "no call was answered"
	case c.far.Round > newest && newest > 0:
		c.suite.absent(&f, broken(&c.far, "call %d was answered from round %d, and the newest round that any replica has applied is %d",
			c.far.Op, c.far.Round, newest))
	}
	return f
}
