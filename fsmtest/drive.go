//go:build go1.25

package fsmtest

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/ground"
)

// do takes one step of a story.
func (c *cluster) do(s step, at int) {
	movedAt.Store(realTime.Load())
	switch s.do {
	case command:
		c.waits(s, func() { c.propose(s.data) })
		return
	case operation:
		c.waits(s, func() { c.ask(s, at) })
		return
	}
	if s.do == night {
		c.sleepOver()
		return
	}
	m := c.members[s.member-1]
	switch s.do {
	case snapshot:
		if l := m.ready(); l != nil {
			c.asking.Go(func() { _ = l.await(l.raft.Snapshot().Error) }) // there may be nothing new
			time.Sleep(5 * time.Millisecond)
		}
	case crash:
		m.arm(s)
	case start:
		m.off(nil, s.power, nil) // where it has written nothing since
		m.want(true)
	case cut:
		c.cut(m)
	case slow:
		m.slows(true)
	case mend:
		m.slows(false)
		c.join(m)
	case jump:
		m.mu.Lock()
		m.leaps = true
		m.mu.Unlock()
	case handover:
		if l := c.leader(); l != nil && l.m != m {
			id := ground.ServerID(m.number)
			l.raft.LeadershipTransferToServer(id, raft.ServerAddress(id)) // nobody waits: it may not end, and the guards end its raft then
		}
	case arrive:
		m.want(true)
		c.tend()
		c.change(func(r *raft.Raft) raft.IndexFuture {
			id := ground.ServerID(m.number)
			return r.AddVoter(id, raft.ServerAddress(id), 0, time.Second)
		})
	case leave:
		c.leaves(m)
	}
}

// waits asks the cluster for something, and waits for the answer as long as the step says.
func (c *cluster) waits(s step, ask func()) {
	answered := make(chan struct{})
	c.asking.Go(func() {
		defer close(answered)
		ask()
	})
	for until := time.Now().Add(s.gap); time.Now().Before(until); c.tend() {
		select {
		case <-answered:
			return
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// sleepOver takes the power from all for a long time.
func (c *cluster) sleepOver() {
	for _, m := range c.members {
		m.off(nil, ground.Lost, nil)
	}
	c.buried.Wait()
	time.Sleep(nightTime)
}

// leaves takes a member out of a cluster of four.
func (c *cluster) leaves(m *member) {
	if c.members[founders].ready() == nil || m.gone {
		return
	}
	if c.change(func(r *raft.Raft) raft.IndexFuture { return r.RemoveServer(ground.ServerID(m.number), 0, time.Second) }) {
		m.mu.Lock()
		m.gone = true
		m.mu.Unlock()
		m.off(nil, ground.Kept, nil)
	}
}

// change has the leader change the members.
func (c *cluster) change(how func(*raft.Raft) raft.IndexFuture) bool {
	for until := time.Now().Add(electionPatience); time.Now().Before(until) && !c.hasFailed(); time.Sleep(50 * time.Millisecond) {
		c.tend()
		if l := c.leader(); l != nil && l.await(how(l.raft).Error) == nil {
			return true
		}
	}
	return false
}

// cut lets no message through to a member or from it.
func (c *cluster) cut(m *member) {
	if c.cuts[m.number] != nil {
		return
	}
	r := &ground.Rule{Links: map[[2]int]bool{}, Apply: func(_ *rand.Rand, _ int, f *ground.Fate) { f.Lost = true }}
	for _, other := range c.members {
		r.Links[[2]int{m.number, other.number}], r.Links[[2]int{other.number, m.number}] = true, true
	}
	c.cuts[m.number] = r
	c.net.Add(r)
}

func (c *cluster) join(m *member) {
	if r := c.cuts[m.number]; r != nil {
		c.net.Remove(r)
		delete(c.cuts, m.number)
	}
}

func (m *member) want(up bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.wanted = up
}

func (m *member) slows(on bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.slow = on
}

// arm takes the power from a member: at once, or at a write to come.
func (m *member) arm(s step) {
	m.want(false)
	if s.after == 0 {
		m.off(nil, s.power, nil)
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.armed, m.writes = &s, s.after
}

// rest ends all faults, and waits until all members have applied the same log.
func (c *cluster) rest() {
	for _, m := range c.members {
		c.join(m)
		m.slows(false)
		m.mu.Lock()
		m.armed, m.wanted = nil, m.wanted || m.number <= founders
		m.mu.Unlock()
	}
	c.asking.Wait()
	until, settled := time.Now().Add(restPatience), false
	for !settled && !c.hasFailed() {
		c.tend()
		if l := c.leader(); l != nil {
			barrier := l.raft.Barrier(time.Second).(raft.ApplyFuture) // as raft's own says
			settled = l.committed(barrier) == nil && c.agree(l.raft.AppliedIndex())
		}
		if time.Now().After(until) {
			c.isLate()
		}
		time.Sleep(50 * time.Millisecond)
	}
	if slices.ContainsFunc(c.members, (*member).isLeaping) {
		time.Sleep(clockJump)
	}
	synctest.Wait() // until every machine has done what it was given
	if !c.hasFailed() {
		c.lostNothing()
	}
}

// agree waits a while until every member has got as far as an entry.
func (c *cluster) agree(index uint64) bool {
	behind := func(m *member) bool {
		l := m.ready()
		return m.wanted && !m.gone && (l == nil || l.raft.AppliedIndex() < index)
	}
	for until := time.Now().Add(5 * time.Second); slices.ContainsFunc(c.members, behind); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(until) {
			return false
		}
	}
	return true
}

// lostNothing looks for commands whose success was told and that no machine has seen.
func (c *cluster) lostNothing() {
	for index, data := range c.acked {
		if e, ok := c.log[index]; !ok || !bytes.Equal(e.data, data) {
			c.wrong = &trouble{during: "the cluster", entry: -1, text: fmt.Sprintf("it has lost a command whose success it had told: %s", c.g.describe(entry{data: data}))}
			return
		}
	}
}
