package sim

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
)

// injector injects faults into a cluster, and holds the state that only faults need.
type injector struct {
	*cluster

	// membershipSem is a semaphore that serializes membership changes.
	membershipSem chan struct{}
	// reserveMu is held while checking whether the cluster can do without a replica.
	reserveMu sync.Mutex

	// installs holds the newest checkpoint that was sent to each replica.
	installsMu sync.Mutex
	installs   map[int]*savedInstall
}

func newInjector(c *cluster) *injector {
	return &injector{cluster: c, membershipSem: make(chan struct{}, 1), installs: map[int]*savedInstall{}}
}

// injection is a fault of the plan at the moment when it begins.
type injection struct {
	*plan.Fault
	number int
	roles  plan.Roles
	nodes  []int // Fault.Nodes, resolved
}

// endFunc ends an active fault, and returns how often it had an effect.
type endFunc func() (hits uint64)

// injectors implement the kinds of faults. Each begins its fault without waiting for a replica, and returns nil if the
// fault has no effect.
var injectors = map[plan.Kind]func(*injector, injection) endFunc{
	plan.Delay: (*injector).links, plan.Loss: (*injector).links, plan.Duplicate: (*injector).links,
	plan.Reorder: (*injector).links, plan.SlowLink: (*injector).links, plan.CorruptLink: (*injector).links,
	plan.Cut: (*injector).links, plan.DuplicateInstall: (*injector).links, plan.SlowInstall: (*injector).links,
	plan.Partition: (*injector).partition, plan.Ring: (*injector).partition, plan.Bridge: (*injector).partition,
	plan.TruncatedInstall: (*injector).truncateInstalls, plan.StaleInstall: (*injector).staleInstall,
	plan.Swizzle: (*injector).swizzle, plan.Pause: (*injector).pause, plan.Clock: (*injector).skewClocks,
	plan.DiskError: (*injector).disks, plan.FsyncError: (*injector).disks, plan.SlowDisk: (*injector).disks,
	plan.HungDisk: (*injector).disks, plan.FullDisk: (*injector).disks, plan.LyingDisk: (*injector).disks,
	plan.Crash: (*injector).crash, plan.Kill: (*injector).crash, plan.CrashIn: (*injector).crashIn,
	plan.Restart: (*injector).restart, plan.Rolling: (*injector).rollingRestart, plan.Wipe: (*injector).wipe,
	plan.CorruptCkpt: (*injector).corruptCheckpoints, plan.CorruptLog: (*injector).corruptLogs,
	plan.CorruptPage: (*injector).corruptPages,

	plan.Transfer: (*injector).transferLeadership, plan.Members: (*injector).changeMembership,
}

func (c *injector) disks(f injection) endFunc {
	var ends []endFunc
	for _, n := range f.nodes {
		ends = append(ends, c.members[n-1].faults.Add(*f.Fault))
	}
	return func() (hits uint64) {
		for _, end := range ends {
			hits += end()
		}
		return hits
	}
}

func (c *injector) crash(f injection) endFunc {
	var hits uint64
	for _, n := range f.nodes {
		m := c.members[n-1]
		m.setShouldRun(false, true)
		if m.crash(m.current(), f.Left(), f.number) {
			hits++
		}
	}
	return func() uint64 {
		c.startReplicas(f.nodes)
		return hits
	}
}

func (c *injector) startReplicas(nodes []int) {
	for _, n := range nodes {
		c.members[n-1].setShouldRun(true, false)
	}
}

func (c *injector) crashIn(f injection) endFunc {
	var waiting []*armedCrash
	for _, n := range f.nodes {
		a := &armedCrash{Fault: f.Fault, fault: f.number}
		waiting = append(waiting, a)
		c.members[n-1].arm(a)
	}
	return func() (hits uint64) {
		for i, n := range f.nodes {
			if c.members[n-1].disarm(waiting[i]) {
				hits++
			}
		}
		c.startReplicas(f.nodes)
		return hits
	}
}

func (c *injector) restart(f injection) endFunc {
	for _, n := range f.nodes {
		c.members[n-1].setShouldRun(false, false)
	}
	return func() uint64 {
		c.startReplicas(f.nodes)
		return uint64(len(f.nodes))
	}
}

// rollingRestart restarts the replicas one after the other. Each gets the options of the replica f.Shift places after
// it.
func (c *injector) rollingRestart(f injection) endFunc {
	var options []plan.Options
	for _, m := range c.members {
		options = append(options, m.currentOptions())
	}
	done := make(chan struct{})
	var hits uint64
	go func() {
		defer close(done)
		for i, m := range c.members {
			m.setShouldRun(false, false)
			if !ground.Sleep(f.Gap, c.failed) {
				return
			}
			m.setOptions(options[(i+f.Shift)%len(options)])
			m.setShouldRun(true, false)
			hits++
			c.record(history.Event{Kind: history.Mark, Node: uint8(m.number), Text: string(history.MarkOptionsChanged)})
			if !ground.Sleep(f.Gap, c.failed) {
				return
			}
		}
	}()
	return func() uint64 {
		<-done
		return hits
	}
}

// wipe crashes replicas, and erases their disks when the fault ends.
func (c *injector) wipe(f injection) endFunc {
	if f.Variant() != plan.Abrupt {
		return c.wipeCarefully(f)
	}
	for _, n := range f.nodes {
		m := c.members[n-1]
		m.setShouldRun(false, true)
		m.crash(m.current(), plan.Kept, f.number)
	}
	return func() uint64 {
		for _, n := range f.nodes {
			go c.finishWipe(n, f.Variant()) // waits if the replica is still stopping
		}
		return uint64(len(f.nodes))
	}
}

// wipeCarefully stops a replica as soon as the cluster can do without its data, and wipes it when the fault ends. It
// handles the given replicas one at a time, and gives up at the first that is still needed when the fault ends.
func (c *injector) wipeCarefully(f injection) endFunc {
	var hits atomic.Uint64
	ended := make(chan struct{})
	go func() {
		for _, n := range f.nodes {
			release, ok := c.reserveForDataLoss(n, ended)
			if !ok {
				return
			}
			c.members[n-1].setShouldRun(false, false)
			hits.Add(1)
			<-ended
			c.finishWipe(n, f.Variant())
			release()
		}
	}()
	return func() uint64 {
		close(ended)
		return hits.Load()
	}
}

func (c *injector) finishWipe(n int, mode plan.Mode) {
	c.wipeAndRestart(c.members[n-1], mode)
	c.record(history.Event{Kind: history.Mark, Node: uint8(n), Text: string(history.MarkWiped)})
}

// pause suspends replicas, as SIGSTOP would.
func (c *injector) pause(f injection) endFunc {
	leader := c.currentLeader()
	began := time.Now()
	for _, n := range f.nodes {
		c.members[n-1].gate.Close()
	}
	return func() uint64 {
		for _, n := range f.nodes {
			c.members[n-1].gate.Reopen()
		}
		if slices.Contains(f.nodes, leader) && time.Since(began) > c.electionTimeout() {
			c.record(history.Event{Kind: history.Mark, Node: uint8(leader), Text: string(history.MarkPaused)})
		}
		return uint64(len(f.nodes))
	}
}

func (c *injector) skewClocks(f injection) endFunc {
	for _, n := range f.nodes {
		m := c.members[n-1]
		m.mu.Lock()
		if f.Variant() == plan.Drift {
			m.drift = &clockDrift{start: time.Now(), duration: max(f.For, 1), total: f.Skew}
		} else {
			m.skew += f.Skew
		}
		m.mu.Unlock()
	}
	return func() uint64 {
		for _, n := range f.nodes {
			m := c.members[n-1]
			m.mu.Lock()
			if f.Variant() == plan.Drift {
				m.drift = nil
			} else {
				m.skew -= f.Skew
			}
			m.mu.Unlock()
		}
		return uint64(len(f.nodes))
	}
}
