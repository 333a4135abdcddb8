package fsmtest

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	oldrand "math/rand"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/plan"
)

// cluster runs a few replicas of the state machine under test: real raft instances with their guards, on a simulated
// network and simulated disks. It runs in one testing/synctest bubble.
type cluster struct {
	runner       *runner
	net          *ground.Network
	members      []*member            // n1 first
	incarnations []*incarnation       // all incarnations so far; only the goroutine that runs the scenario appends
	faults       []activeFault        // active faults, oldest first; used only by the goroutine that runs the scenario
	struck       map[*plan.Fault]bool // the faults that have ended and had an effect
	reaping      sync.WaitGroup
	requests     sync.WaitGroup
	leaderCh     chan bool     // signalled whenever a replica gains or loses leadership
	done         chan struct{} // closed when the run ends

	mu          sync.Mutex
	rng         *rand.Rand
	log         map[uint64]entry  // the entries that machines received, by index
	acked       map[uint64][]byte // acknowledged commands, by log index
	calls       []*request        // client operations, by start time
	changed     chan struct{}     // closed when a replica gains or loses leadership
	logicalTime int               // logical clock: counts the calls and responses of clients
	jumpEnds    time.Time         // when the sleep that simulates a clock jump ends
	failure     *failure
	timedOut    bool // the cluster stalled, or timed out before all members caught up
}

// errDone is the error that the wrapper around a state machine returns to raft, without calling the machine, once the
// run has failed.
var errDone = errors.New("the run is over")

const (
	electionWait  = 12 * electionTimeout
	settleTimeout = 36 * electionTimeout
)

// runCluster starts a cluster and runs a scenario on it. It then ends all faults and waits until all members have
// applied the same log. The caller must call end.
func (rn *runner) runCluster(sc scenario) *cluster {
	seed := sc.number
	oldrand.Seed(int64(seed)) //lint:ignore SA1019 raft draws its time-outs there, and a seed must repeat them
	c := &cluster{runner: rn, rng: rand.New(rand.NewPCG(seed, 0x73746167)), struck: map[*plan.Fault]bool{}, log: map[uint64]entry{}, acked: map[uint64][]byte{},
		leaderCh: make(chan bool), done: make(chan struct{}), changed: make(chan struct{})}
	go c.watchLeadership()
	c.net = ground.NewNetwork(rand.New(rand.NewPCG(seed, 0x6e6574)), 2*time.Second, &ground.Watchdog{Stuck: func(int, int, uint64, string) { c.markTimedOut() }})
	for n := range sc.replicas {
		c.members = append(c.members, newMember(c, n+1))
	}
	for i, s := range sc.steps {
		if c.hasFailed() {
			break
		}
		c.restartStopped()
		c.runStep(s, i)
	}
	c.quiesce()
	return c
}

// end powers off all members.
func (c *cluster) end() {
	for _, m := range c.members {
		m.powerOff(nil, ground.Kept, nil)
	}
	c.requests.Wait()
	c.reaping.Wait()
	close(c.done)
}

// watchLeadership runs on its own goroutine, and closes and replaces c.changed whenever leadership changes. That lets
// waiting clients send their requests at once: a leader is most likely to serve stale state right after its election.
func (c *cluster) watchLeadership() {
	for {
		select {
		case <-c.leaderCh:
			c.locked(func() {
				close(c.changed)
				c.changed = make(chan struct{})
			})
		case <-c.done:
			return
		}
	}
}

func (c *cluster) leadershipChanged() (changed <-chan struct{}) {
	c.locked(func() { changed = c.changed })
	return changed
}

func (c *cluster) initialConfiguration() (out raft.Configuration) {
	for n := range c.members {
		id := ground.ServerID(n + 1)
		out.Servers = append(out.Servers, raft.Server{ID: id, Address: raft.ServerAddress(id)})
	}
	return out
}

// locked calls f with c.mu held. That guards the random number generator and the other fields that goroutines share.
func (c *cluster) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *cluster) hasFailed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failure != nil || c.timedOut
}

func (c *cluster) markTimedOut() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.timedOut = true
}

// recordFailure records that a method failed on replica inc with err, unless an earlier failure is recorded. e is the
// log entry being applied, or nil.
func (c *cluster) recordFailure(inc *incarnation, method string, e *raft.Log, err error, stack string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failure != nil || errors.Is(err, errDone) {
		return
	}
	text := fmt.Sprintf("%v, on %v", err, inc.member)
	if e != nil {
		text += ", at " + c.runner.describe(entry{data: e.Data, membership: e.Type == raft.LogConfiguration})
	}
	c.failure = &failure{method: method, entry: -1, text: text, stack: stack}
}

// recordCommit records that replica inc's state machine received the entry e. before is the index of the previous entry
// that it received. The run fails if e is out of order, or if another replica received different data at that index.
func (c *cluster) recordCommit(inc *incarnation, before uint64, e entry) {
	c.mu.Lock()
	known, ok := c.log[e.index]
	if !ok {
		c.log[e.index] = e
	}
	c.mu.Unlock()
	switch {
	case ok && !bytes.Equal(known.data, e.data):
		c.recordFailure(inc, "the cluster", nil, fmt.Errorf("entry %d is %s for one replica, and %s for another one", e.index, c.runner.describe(known), c.runner.describe(e)), "")
	case e.index <= before:
		c.recordFailure(inc, "the cluster", nil, fmt.Errorf("entry %d was applied twice: %s", e.index, c.runner.describe(e)), "")
	}
}

// restartStopped restarts every member that is powered off, unless a fault keeps it down.
func (c *cluster) restartStopped() {
	for _, m := range c.members {
		m.mu.Lock()
		begin := m.held == 0 && m.inc == nil
		m.mu.Unlock()
		if begin && !c.hasFailed() {
			if err := m.powerOn(); err != nil {
				m.powerOff(nil, ground.Kept, nil) // retry until the cluster's timeout
			}
		}
	}
}

// leader returns the leader with the highest term, or nil.
func (c *cluster) leader() (found *incarnation) {
	for _, m := range c.members {
		if inc := m.ready(); inc != nil && inc.raft.State() == raft.Leader && (found == nil || inc.raft.CurrentTerm() > found.raft.CurrentTerm()) {
			found = inc
		}
	}
	return found
}

// propose submits a command to the current leader, and records it in c.acked if it commits. It retries, for up to
// electionWait, only while there is no leader or the command was certainly refused.
func (c *cluster) propose(data []byte) {
	for until := time.Now().Add(electionWait); time.Now().Before(until) && !c.hasFailed(); time.Sleep(20 * time.Millisecond) {
		inc := c.leader()
		if inc == nil {
			continue
		}
		future := inc.raft.Apply(bytes.Clone(data), time.Second)
		err := inc.awaitCommit(future)
		if err == nil {
			c.locked(func() { c.acked[future.Index()] = data })
		}
		if !errors.Is(err, raft.ErrNotLeader) && !errors.Is(err, raft.ErrLeadershipTransferInProgress) {
			return // after any other error, the command may still commit
		}
	}
}

// script returns the log that the cluster has committed, as a script for a reference machine.
func (c *cluster) script() script {
	c.mu.Lock()
	defer c.mu.Unlock()
	var s script
	for _, index := range slices.Sorted(maps.Keys(c.log)) {
		s.entries = append(s.entries, c.log[index])
	}
	s.cut = len(s.entries) / 2
	return s
}
