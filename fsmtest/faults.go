package fsmtest

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/plan"
)

// healFunc is a function that ends an active fault, and returns how often the fault had an effect.
type healFunc = func() (hits uint64)

type activeFault struct {
	fault *plan.Fault
	end   healFunc
}

func hitCount(did bool) uint64 {
	if did {
		return 1
	}
	return 0
}

// instantFault returns the healFunc of a fault that acts at once and leaves nothing to undo. The function only reports
// one hit if did is true, meaning that the fault had an effect, and none otherwise.
func instantFault(did bool) healFunc { return func() uint64 { return hitCount(did) } }

// inject starts a fault. If f.For is set, it also waits that long and then ends the fault.
func (c *cluster) inject(f *plan.Fault) {
	roles, leader := plan.Roles{Replicas: len(c.members)}, c.leader()
	if leader != nil {
		roles.Leader = leader.member.number
	}
	begun := func(end healFunc) { c.faults = append(c.faults, activeFault{f, end}) }
	switch f.Kind {
	case plan.Delay, plan.Loss, plan.Duplicate, plan.Reorder, plan.SlowLink, plan.Cut, plan.Partition, plan.Ring, plan.Bridge,
		plan.DuplicateInstall, plan.TruncatedInstall, plan.SlowInstall:
		r := ground.RuleOf(f, roles)
		c.net.Add(r)
		begun(func() uint64 { return c.net.Remove(r) })
	case plan.Swizzle:
		c.locked(func() { begun(c.net.Swizzle(f, roles, c.rng)) })
	case plan.Transfer:
		if id := ground.ServerID(f.To.Resolve(roles)[0]); leader != nil {
			term := leader.raft.CurrentTerm()
			// Do not wait for the future: it may never resolve, and raftguard then stops that raft.
			leader.raft.LeadershipTransferToServer(id, raft.ServerAddress(id))
			begun(func() uint64 { return hitCount(leader.raft.CurrentTerm() > term) })
		}
	case plan.Rolling:
		begun(instantFault(c.rollingRestart(f)))
	default:
		for _, n := range f.Nodes.Resolve(roles) {
			begun(c.members[n-1].inject(f))
		}
	}
	if f.For > 0 {
		time.Sleep(f.For)
		c.heal(func(other *plan.Fault) bool { return other == f })
	}
}

// heal ends each active fault f for which which(f) is true. It records in c.struck the faults that had an effect.
func (c *cluster) heal(which func(*plan.Fault) bool) {
	for _, r := range c.faults {
		if which(r.fault) && r.end() > 0 {
			c.struck[r.fault] = true
		}
	}
	c.faults = slices.DeleteFunc(c.faults, func(r activeFault) bool { return which(r.fault) })
}

// rollingRestart restarts the members one by one, each with a new batch size. It reports whether any was running.
func (c *cluster) rollingRestart(f *plan.Fault) (did bool) {
	for _, m := range c.members {
		did = m.shutDown() || did
		time.Sleep(f.Gap)
		m.shift += f.Shift
		c.restartStopped()
		time.Sleep(f.Gap)
	}
	return did
}

func (m *member) inject(f *plan.Fault) healFunc {
	switch f.Kind {
	case plan.Crash, plan.Kill:
		return m.hold(instantFault(m.powerOff(nil, ground.Power(f.Left()), nil)))
	case plan.CrashIn:
		return m.hold(m.setCrashPoint(f))
	case plan.Restart:
		return m.hold(instantFault(m.shutDown()))
	case plan.Pause:
		return m.hold(m.pause())
	case plan.DiskError, plan.FsyncError, plan.FullDisk:
		return m.hold(m.faults.Add(*f))
	case plan.HungDisk:
		return m.hold(m.slowDown(f))
	case plan.SlowDisk:
		return m.slowDown(f)
	case plan.Clock:
		m.skew.Store(int64(f.Skew))
		return func() uint64 { return hitCount(m.skew.Swap(0) == 0) }
	case plan.StaleInstall:
		return instantFault(m.redeliverSnapshot())
	case plan.Wipe:
		return m.wipeCarefully()
	case plan.Members:
		return m.leave(f.Variant())
	}
	panic("fsmtest: no fault of a member: " + f.String())
}

// hold prevents the member from being restarted while a fault is active. It returns an ending that allows restarts
// again and then calls end.
func (m *member) hold(end healFunc) healFunc {
	m.held++
	return func() uint64 {
		m.held--
		return end()
	}
}

func (m *member) pause() healFunc {
	ran := m.ready() != nil
	m.gate.Close()
	return func() uint64 {
		m.gate.Reopen()
		return hitCount(ran)
	}
}

// slowDown injects a disk fault that also delays Persist.
func (m *member) slowDown(f *plan.Fault) healFunc {
	end := m.faults.Add(*f)
	m.slow.Add(1)
	return func() uint64 {
		m.slow.Add(-1)
		return end()
	}
}

// setCrashPoint sets a crash point: the member will lose power when it reaches the operation that f.Mode names, such as
// a log append.
func (m *member) setCrashPoint(f *plan.Fault) healFunc {
	trap := &ground.Trap{Fault: f}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.trap = trap
	return func() uint64 {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.trap = nil
		return hitCount(trap.Sprung)
	}
}

// hitCrashPoint is called when the incarnation reaches the crash point at. It powers the incarnation off if
// member.setCrashPoint has set a crash for that point. parts is the number of entries that the operation writes.
func (inc *incarnation) hitCrashPoint(at plan.Mode, parts int) {
	inc.member.mu.Lock()
	trap := inc.member.trap
	due := inc.member.inc == inc && trap != nil && trap.Springs(at, parts)
	inc.member.mu.Unlock()
	if due {
		inc.member.powerOff(inc, ground.Power(trap.Fault.Left()), nil)
	}
}

// applyClockJump simulates a pending clock jump by sleeping for that long in virtual time before the state machine's
// next call. The machine cannot tell that from a jump of its clock, and the rest of the cluster keeps running.
func (inc *incarnation) applyClockJump() {
	if skew := time.Duration(inc.member.skew.Swap(0)); skew > 0 {
		inc.member.cluster.locked(func() { inc.member.cluster.jumpEnds = time.Now().Add(skew) })
		ground.Sleep(skew, inc.dead)
	}
}

// install is a snapshot that was sent to a member.
type install struct {
	request *raft.InstallSnapshotRequest
	body    *ground.Body
}

// redeliverSnapshot delivers the member's last InstallSnapshot request to it a second time. It returns false if there
// is no such request, or the member is not running.
func (m *member) redeliverSnapshot() bool {
	old, inc := m.sent.Load(), m.ready()
	if old == nil || inc == nil {
		return false
	}
	// The response is discarded: the original sender no longer waits for it.
	m.cluster.requests.Go(func() { _, _ = inc.net.Redeliver(old.request, old.body) })
	return true
}
