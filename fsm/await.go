package fsm

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// Answer is the final result of a pending message.
type Answer struct {
	Result
	// Index, Time and Root describe the round in which it was answered.
	Index uint64
	Time  int64
	Root  pagetrie.Hash
}

// ErrNotPending is returned by Await for a message that was never pending, or that was answered so long ago that the
// machine has dropped the answer. The client's session may still hold it.
var ErrNotPending = errors.New("message is not pending")

// Limits on the answers retained for late calls to Await.
const (
	maxRecent      = 4096
	maxRecentBytes = 64 << 20
)

// pendingTable tracks pending messages and the most recent answers. It is derived from the state and guarded by
// Machine.mu.
type pendingTable struct {
	waiting map[Ref]chan struct{} // for each pending message, a channel closed when it is answered
	recent  map[Ref]Answer
	order   []Ref // the keys of recent, oldest first
	bytes   int   // total size of the replies and texts in recent
}

// reset rebuilds the table from a restored state. It wakes all callers of Await, so that they look up their message
// again.
func (p *pendingTable) reset(s *State) {
	for _, done := range p.waiting {
		close(done)
	}
	*p = pendingTable{waiting: map[Ref]chan struct{}{}, recent: map[Ref]Answer{}}
	add := func(o origin) {
		if o.Kind == fromClient {
			p.waiting[o.Ref] = make(chan struct{})
		}
	}
	for _, o := range s.waitingInParts() {
		add(o)
	}
	for _, c := range s.canisters {
		for _, context := range c.Contexts {
			if !context.Answered {
				add(context.Origin)
			}
		}
		for _, o := range c.Stops {
			add(o)
		}
	}
}

// note records the messages that became pending or completed in a round.
func (m *Machine) note(r *RoundResult) {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := &m.pending
	for i := range r.Results {
		if ref := r.Results[i].Ref; ref.Round == r.Round && p.waiting[ref] == nil {
			p.waiting[ref] = make(chan struct{})
		}
	}
	for _, c := range r.Completed {
		p.keep(c.Ref, Answer{Result: c.Result, Index: r.Index, Time: r.Time, Root: r.Root})
		close(p.waiting[c.Ref])
		delete(p.waiting, c.Ref)
	}
}

func (p *pendingTable) keep(ref Ref, a Answer) {
	p.recent[ref] = a
	p.order = append(p.order, ref)
	p.bytes += len(a.Reply) + len(a.Text)
	for len(p.order) > maxRecent || p.bytes > maxRecentBytes && len(p.order) > 1 {
		oldest := p.recent[p.order[0]]
		p.bytes -= len(oldest.Reply) + len(oldest.Text)
		delete(p.recent, p.order[0])
		p.order = p.order[1:]
	}
}

// Await waits for the answer to a pending message. It returns ErrNotPending for an unknown message. If the machine
// stops, it returns the reason.
func (m *Machine) Await(ctx context.Context, ref Ref) (Answer, error) {
	for {
		m.mu.RLock()
		answer, answered := m.pending.recent[ref]
		done, stopped := m.pending.waiting[ref], m.stopped
		m.mu.RUnlock()
		switch {
		case answered:
			return answer, nil
		case stopped != nil:
			return Answer{}, stopped
		case done == nil:
			return Answer{}, fmt.Errorf("wait for %s: %w", ref, ErrNotPending)
		}
		select {
		case <-done:
		case <-m.ended:
		case <-ctx.Done():
			return Answer{}, fmt.Errorf("wait for %s: %w", ref, ctx.Err())
		}
	}
}

// HasWork reports whether a round without messages would do something now: a queue is not empty, or a timer, a call's
// timeout or a low-memory hook is due. A leader proposes such rounds while there is work. Heartbeats do not count: see
// NextTimer.
func (m *Machine) HasWork() bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.stopped != nil || m.current == nil {
		return false
	}
	s := &m.current.state
	for _, c := range s.canisters {
		if len(c.Queue) > 0 || c.dueCall(s.Time+1) || c.timerDue(s.Time+1, &s.Limits) || c.hookDue(&s.Limits) {
			return true
		}
	}
	return false
}

// NextTimer returns the earliest time, in nanoseconds since 1970, at which a canister's timer fires or a call, stop or
// HTTP outcall times out. set is false if there is none. A round at or after that time has work to do. From Rules5 on,
// heartbeats count as timers; before, they run only in rounds that happen anyway.
func (m *Machine) NextTimer() (time int64, set bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.stopped != nil || m.current == nil {
		return 0, false
	}
	time = m.current.state.stops.earlier(m.current.state.outcalls.deadline())
	if beat := m.current.state.nextHeartbeat(); beat != 0 && (time == 0 || beat < time) {
		time = beat
	}
	set = time != 0
	for _, c := range m.current.state.canisters {
		due := c.nextDeadline()
		if t := int64(min(c.Timer, math.MaxInt64)); c.timerRuns(&m.current.state.Limits) && (due == 0 || t < due) {
			due = t
		}
		if due != 0 && (!set || due < time) {
			time, set = due, true
		}
	}
	return time, set
}
