package fsmtest

import (
	"bytes"
	"fmt"
	"slices"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/plan"
)

func (c *cluster) runStep(s step, at int) {
	movedAt.Store(realTime.Load())
	switch s.kind {
	case command:
		c.runWithTimeout(s, func() { c.propose(s.data) })
	case operation:
		c.runWithTimeout(s, func() { c.runOperation(s, at) })
	case snapshot:
		if inc := c.members[s.member-1].ready(); inc != nil {
			// The error is ignored: raft refuses a snapshot if nothing was applied since the last one.
			c.requests.Go(func() { _ = inc.await(func() error { return inc.raft.Snapshot().Error() }) })
			time.Sleep(5 * time.Millisecond)
		}
	case wait:
		time.Sleep(s.gap)
	case inject:
		c.inject(s.fault)
	case heal:
		c.heal(func(f *plan.Fault) bool { return f == s.fault })
	}
}

// runWithTimeout calls ask, which sends a request to the cluster, on a new goroutine. It waits until ask returns or
// s.gap has passed, and restarts stopped members meanwhile.
func (c *cluster) runWithTimeout(s step, ask func()) {
	answered := make(chan struct{})
	c.requests.Go(func() {
		defer close(answered)
		ask()
	})
	for until := time.Now().Add(s.gap); time.Now().Before(until); c.restartStopped() {
		select {
		case <-answered:
			return
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// quiesce ends all faults, and waits until all members have applied the same log.
func (c *cluster) quiesce() {
	c.heal(func(f *plan.Fault) bool { return f.Kind != plan.Members && f.Kind != plan.Clock })
	// Membership faults end after the others, since a membership change needs a majority.
	c.heal(func(f *plan.Fault) bool { return f.Kind == plan.Members })
	c.restartStopped()
	c.requests.Wait()
	if !c.waitConverged(settleTimeout) {
		c.markTimedOut()
	}
	c.heal(func(*plan.Fault) bool { return true })
	var leap time.Duration
	c.locked(func() { leap = time.Until(c.jumpEnds) })
	time.Sleep(leap)
	synctest.Wait() // wait until every state machine has applied the entries that it received
	if !c.hasFailed() {
		c.checkAcked()
	}
}

// waitConverged commits a barrier and waits until all members have applied the log up to it. It returns false if that
// has not succeeded within timeout.
func (c *cluster) waitConverged(timeout time.Duration) (settled bool) {
	for until := time.Now().Add(timeout); !settled && !c.hasFailed() && time.Now().Before(until); time.Sleep(50 * time.Millisecond) {
		c.restartStopped()
		if inc := c.leader(); inc != nil {
			barrier := inc.raft.Barrier(time.Second).(raft.ApplyFuture) // a barrier's future is also an ApplyFuture
			settled = inc.awaitCommit(barrier) == nil && c.waitApplied(inc.raft.AppliedIndex())
		}
	}
	return settled
}

// waitApplied reports whether every member has applied the log up to index. It waits up to 5 s for that.
func (c *cluster) waitApplied(index uint64) bool {
	behind := func(m *member) bool {
		inc := m.ready()
		return inc == nil || inc.raft.AppliedIndex() < index
	}
	for until := time.Now().Add(5 * time.Second); slices.ContainsFunc(c.members, behind); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(until) {
			return false
		}
	}
	return true
}

// checkAcked fails the run if a command was acknowledged to a client but no state machine applied it at that index.
func (c *cluster) checkAcked() {
	for index, data := range c.acked {
		if e, ok := c.log[index]; !ok || !bytes.Equal(e.data, data) {
			c.failure = &failure{method: "the cluster", entry: -1,
				text: fmt.Sprintf("it has lost an acknowledged command: %s", c.runner.describe(entry{data: data}))}
			return
		}
	}
}
