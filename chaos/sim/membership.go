package sim

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/sim/internal/stepcheck"
	"github.com/lockstep-raft/lockstep/node"
)

func (c *injector) transferLeadership(f injection) endFunc {
	to, leader := f.To.Resolve(f.roles), f.roles.Leader
	if leader == 0 || len(to) == 0 {
		return nil
	}
	target := to[0]
	if target == leader {
		target = leader%len(c.members) + 1
	}
	inc := c.members[leader-1].current()
	if inc == nil || target == leader {
		return nil
	}
	c.alertReaders()
	go func() {
		select {
		case <-inc.started:
		case <-inc.dead:
			return
		}
		r := inc.raft()
		if r == nil {
			return
		}
		id := ground.ServerID(target)
		if awaitTransfer(r.LeadershipTransferToServer(id, raft.ServerAddress(id)), c.shutdown) == nil {
			c.record(history.Event{Kind: history.Mark, Node: uint8(target), Text: string(history.MarkTransfer)})
		}
	}()
	return func() uint64 { return 1 }
}

// awaitTransfer waits for the end of a leadership transfer, or until stop is closed.
//
// Raft never completes a transfer that is still queued when it shuts down. Its future can wait for a channel too, but
// has no method that sets it.
func awaitTransfer(f raft.Future, stop chan struct{}) error {
	if v := reflect.ValueOf(f); v.Kind() == reflect.Pointer { // else it has failed already
		v.Elem().FieldByName("ShutdownCh").Set(reflect.ValueOf(stop))
	}
	return f.Error()
}

// changeMembership removes or demotes replicas, and makes them voters again when the fault ends. It does so in a new
// goroutine: both changes need a leader, and there may be none until injector.runFaults has ended some other fault.
func (c *injector) changeMembership(f injection) endFunc {
	var hits atomic.Uint64
	ended := make(chan struct{})
	go func() {
		var out []int
		for _, n := range f.nodes {
			may := c.reserveForRemoval
			if f.Variant() == plan.Replace {
				may = c.reserveForDataLoss
			}
			release, ok := may(n, ended)
			if !ok {
				continue
			}
			c.members[n-1].setRemoved(true)
			release()
			if out = append(out, n); c.retryOnLeader(func(inc *incarnation) error { return c.removeVoter(inc, f.Variant(), n) },
				ended) {
				hits.Add(1)
			}
		}
		select {
		case <-ended:
		case <-c.failed:
			return
		}
		for _, n := range out {
			if f.Variant() == plan.Replace && hits.Load() > 0 {
				if release, ok := c.reserveForDataLoss(n, nil); ok {
					c.wipeAndRestart(c.members[n-1], plan.Careful)
					release()
				}
			}
			if c.retryOnLeader(func(inc *incarnation) error { return c.addVoter(inc, n) }, nil) {
				c.members[n-1].setRemoved(false)
			}
		}
	}()
	return func() uint64 {
		close(ended)
		return hits.Load()
	}
}

// wipeAndRestart stops a replica, wipes its device and starts it. It waits until the replica is down.
func (c *injector) wipeAndRestart(m *member, mode plan.Mode) {
	m.setShouldRun(false, false)
	m.awaitDown()
	m.wipe(mode)
	m.setShouldRun(true, false)
}

// reserveForDataLoss waits until the cluster can afford to lose replica n's data, and reserves n until release is
// called, so that no other fault relies on it. That needs every other replica to be healthy (see isHealthy), to know
// the rest as voters (see knowsOtherVoters), and not to be reserved itself. Closing cancel ends the wait, and ok is
// then false. With a nil channel, it checks once without waiting.
func (c *injector) reserveForDataLoss(n int, cancel <-chan struct{}) (release func(), ok bool) {
	return c.reserve(n, cancel, func(m *member) bool { return c.isHealthy(m) && c.knowsOtherVoters(m, n) })
}

// isHealthy reports whether a replica is running, is a member, could restart from its own disk, and is not rejoining
// after losing data. Bare raft has no joining state, so it never counts as rejoining.
func (c *injector) isHealthy(m *member) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	joined := !m.device.joining && !m.device.emptied
	return m.inc != nil && (c.seams.Bare || joined) && !m.removed && m.restorableLocked()
}

// knowsOtherVoters reports whether all replicas except n are voters in m's latest configuration. That matters because m
// votes only for candidates that it knows as voters.
func (c *injector) knowsOtherVoters(m *member, n int) bool {
	known := m.voters()
	return allOf(c.members, func(o *member) bool { return o.number == n || slices.Contains(known, o.number) })
}

// reserveForRemoval waits until every member other than n could restart from its own disk, and no active fault is about
// to take its data. The simulation must check this before it removes or demotes n, because the leader cannot know it;
// the leader only checks that no replica is rejoining now. The results are as for reserveForDataLoss.
func (c *injector) reserveForRemoval(n int, cancel <-chan struct{}) (release func(), ok bool) {
	return c.reserve(n, cancel, func(m *member) bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return m.removed || m.restorableLocked()
	})
}

// reserve waits until every replica except n satisfies the predicate and is not reserved by a fault. It then reserves n
// for the caller's fault until release is called. The reservation is needed because a replica may take seconds to stop,
// and looks healthy until it is down and wiped. cancel and ok are as for reserveForDataLoss.
func (c *injector) reserve(n int, cancel <-chan struct{}, others func(*member) bool) (release func(), ok bool) {
	for !c.tryReserve(n, others) {
		if cancel == nil || !ground.Sleep(50*time.Millisecond, cancel) {
			return nil, false
		}
	}
	return func() { c.members[n-1].addReservations(-1) }, true
}

func (c *injector) tryReserve(n int, others func(*member) bool) bool {
	c.reserveMu.Lock()
	defer c.reserveMu.Unlock()
	if !allOf(c.members, func(m *member) bool { return m.number == n || !m.isReserved() && others(m) }) {
		return false
	}
	c.members[n-1].addReservations(1)
	return true
}

func allOf(members []*member, is func(*member) bool) bool {
	return !slices.ContainsFunc(members, func(m *member) bool { return !is(m) })
}

// Reasons why a leader cannot remove a replica yet.
var (
	errChangePending   = errors.New("the change is not complete yet")
	errTransferFirst   = errors.New("one of two voters cannot remove itself: it transfers leadership first")
	errStaleMembership = errors.New("a voter does not know the newest membership")
)

// changer is implemented by replicas that can change the membership as the "cluster member" command does. Bare raft
// replicas cannot.
type changer interface {
	ChangeMembers(context.Context, node.MemberChange) (node.MembersReport, error)
}

// removeVoter asks the leader inc once to remove, demote or replace replica n, as mode says. It returns an error if n
// is still a voter. A replacement can be requested as "replace" or as "remove" followed by "add"; the plan's seed
// selects which.
func (c *injector) removeVoter(inc *incarnation, mode plan.Mode, n int) error {
	p, ok := inc.process.(changer)
	if !ok {
		return c.removeBareVoter(inc.process.Raft(), mode, n)
	}
	action := string(mode)
	if mode == plan.Replace && (c.plan.Seed+uint64(n))%2 == 0 {
		action = string(plan.Remove)
	}
	_, _ = changeMember(inc, p, action, n) // removing an absent member is refused
	if voters := inc.m.voters(); voters == nil || slices.Contains(voters, n) {
		return errChangePending
	}
	return nil
}

// addVoter asks the leader inc once to make replica n a voter. It returns an error if n is not a voter yet.
func (c *injector) addVoter(inc *incarnation, n int) error {
	p, ok := inc.process.(changer)
	if !ok {
		return inc.process.Raft().AddVoter(ground.ServerID(n), raft.ServerAddress(ground.ServerID(n)), 0, time.Second).Error()
	}
	if m, err := changeMember(inc, p, "add", n); err != nil || !m.Voter {
		return errChangePending
	}
	return nil
}

// changeMember requests a membership change and returns the replica's resulting state.
func changeMember(inc *incarnation, p changer, action string, n int) (node.MemberReport, error) {
	id := string(ground.ServerID(n))
	report, err := p.ChangeMembers(inc.ctx, node.MemberChange{Action: action, ID: id})
	for _, m := range report.Members {
		if m.ID == id {
			return m, err
		}
	}
	return node.MemberReport{}, err
}

// removeBareVoter asks the leader r of a bare raft cluster to remove or demote replica n, with the precautions that
// raft requires of an operator. A leader uses a new configuration before it is committed. If it is partitioned at that
// point, healthy replicas can stay leaderless for good, because raft departs from Ongaro's dissertation (§4.2.2) in two
// ways. First, a replica that is a non-voter in its own latest configuration never campaigns. So a leader that is one
// of two voters transfers leadership before its own removal.
//
// Second, a voter rejects a candidate that is missing from its latest configuration; so all other voters must know the
// current one.
func (c *injector) removeBareVoter(r *raft.Raft, mode plan.Mode, n int) error {
	now := r.GetConfiguration()
	if err := now.Error(); err != nil {
		return err
	}
	voters := stepcheck.Voters(now.Configuration())
	if _, self := r.LeaderWithID(); self == ground.ServerID(n) && len(voters) == 2 {
		return errors.Join(errTransferFirst, r.LeadershipTransfer().Error())
	}
	for _, v := range voters {
		if v != n && !slices.Equal(c.members[v-1].voters(), voters) {
			return errStaleMembership
		}
	}
	if mode == plan.Demote {
		return r.DemoteVoter(ground.ServerID(n), 0, time.Second).Error()
	}
	return r.RemoveServer(ground.ServerID(n), 0, time.Second).Error()
}

// retryOnLeader retries a membership change on the current leader until it succeeds. Changes are serialized. It returns
// false if cancel is closed or the run fails first.
func (c *injector) retryOnLeader(change func(*incarnation) error, cancel <-chan struct{}) bool {
	for {
		select {
		case c.membershipSem <- struct{}{}:
		case <-cancel:
			return false
		case <-c.failed:
			return false
		}
		done := c.tryOnLeader(change)
		<-c.membershipSem
		if done {
			return true
		}
		select {
		case <-cancel:
			return false
		default:
		}
		if !ground.Sleep(250*time.Millisecond, c.failed) {
			return false
		}
	}
}

func (c *injector) tryOnLeader(change func(*incarnation) error) bool {
	leader := c.currentLeader()
	if leader == 0 {
		return false
	}
	inc := c.members[leader-1].current()
	return inc != nil && inc.ready() && c.members[leader-1].isLeader() && change(inc) == nil
}
