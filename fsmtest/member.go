package fsmtest

import (
	"context"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// member is one replica of a cluster. It holds the state that survives a power loss.
type member struct {
	cluster *cluster
	number  int
	gate    ground.Gate
	faults  *ground.DiskFaults
	slow    atomic.Int32            // number of active faults that delay Persist
	skew    atomic.Int64            // a pending clock jump, applied before the machine's next call
	sent    atomic.Pointer[install] // the last snapshot that it was sent

	// The following fields are used only by the goroutine that runs the scenario.
	snapshotStore *snapshotStore
	marker        *marker
	bootstrapped  bool // its raft has been bootstrapped
	held          int  // number of active faults that prevent a restart
	shift         int  // offset into batchSizes; rolling restarts change it

	mu      sync.Mutex
	image   ground.Image
	stopErr error // the error with which raftguard stopped the last incarnation, or nil
	trap    *ground.Trap
	inc     *incarnation // nil while it is powered off
}

func newMember(c *cluster, number int) *member {
	return &member{cluster: c, number: number, image: ground.NewImage(), snapshotStore: new(snapshotStore), marker: new(marker),
		faults: ground.NewDiskFaults(rand.New(rand.NewPCG(c.rng.Uint64(), 0)), func(plan.Kind) {})}
}

// incarnation is one run of a member, from power on to power off.
type incarnation struct {
	member  *member
	dead    chan struct{}
	host    *host
	machine raft.FSM
	disk    *ground.Disk
	net     *ground.Transport
	fence   *raftguard.Fence
	guards  *raftguard.Guards
	raft    *raft.Raft // nil until it has started

	stopping atomic.Bool
	stopped  chan struct{}

	entering chan struct{} // capacity 1; signalled when the machine receives input
	mu       sync.Mutex
	busy     bool             // a call into the state machine is in progress
	taken    *delayedSnapshot // the newest snapshot taken, or nil
	applied  uint64           // the newest index that the machine has received
	answers  map[uint64]*image.Image
}

// powerOn starts a member's raft. All members are in the initial configuration.
func (m *member) powerOn() error {
	inc := &incarnation{member: m, dead: make(chan struct{}), stopped: make(chan struct{}), fence: raftguard.NewFence(),
		host: newHost(m.cluster.runner.t), entering: make(chan struct{}, 1), answers: map[uint64]*image.Image{}}
	inc.machine = m.cluster.runner.machine(inc.host)
	m.mu.Lock()
	inc.disk = ground.NewDisk(m.image, m.faults, &m.gate, inc.dead)
	inc.disk.Reached = func(at ground.Step, parts int) { inc.hitCrashPoint(plan.Mode(at), parts) }
	inc.net = ground.NewTransport(m.cluster.net, m.number, &m.gate, m)
	after := m.stopErr
	m.inc, m.stopErr = inc, nil
	m.mu.Unlock()
	m.cluster.incarnations = append(m.cluster.incarnations, inc)
	var err error
	inc.guards, err = raftguard.Open(raftguard.Config{FSM: inc.wrapFSM(), Logs: inc.disk, Stable: inc.disk, Snapshots: openSnapshotStore{m.snapshotStore, inc},
		Transport: inc.net, Marker: m.marker, Fence: inc.fence, After: after})
	if err != nil {
		return err
	}
	go m.watch(inc)
	m.cluster.net.Attach(inc.net)
	conf := m.config()
	if !m.bootstrapped {
		m.bootstrapped = true
		if err := inc.guards.Bootstrap(conf, m.cluster.initialConfiguration()); err != nil {
			return err
		}
	}
	started, err := inc.guards.Start(conf)
	m.mu.Lock()
	defer m.mu.Unlock()
	inc.raft = started
	return err
}

const electionTimeout = 2 * time.Second

// batchSizes lists each member's limit on the entries per AppendEntries request and per ApplyBatch call.
var batchSizes = []int{64, 16, 4}

func (m *member) config() *raft.Config {
	conf := raft.DefaultConfig()
	conf.LocalID = ground.ServerID(m.number)
	conf.LogOutput, conf.LogLevel = io.Discard, "OFF"
	conf.SnapshotInterval, conf.SnapshotThreshold, conf.TrailingLogs = 10_000*time.Hour, math.MaxUint64, 1
	conf.HeartbeatTimeout, conf.ElectionTimeout, conf.LeaderLeaseTimeout = electionTimeout, electionTimeout, electionTimeout/2
	// Keep the timeout long: an idle cluster's messages would take longer to simulate than all commands.
	conf.CommitTimeout = electionTimeout / 10
	conf.MaxAppendEntries = batchSizes[(m.number-1+m.shift)%len(batchSizes)]
	conf.ShutdownOnRemove, conf.NoLegacyTelemetry, conf.NotifyCh = false, true, m.cluster.leaderCh
	return conf
}

// watch powers the incarnation off if raftguard stops it, for example after a disk error. The member keeps its data and
// is restarted later.
func (m *member) watch(inc *incarnation) {
	select {
	case <-inc.fence.Stopped():
		m.powerOff(inc, ground.Kept, inc.fence.Err())
	case <-inc.dead:
	}
}

// powerOff cuts the power of the incarnation inc, or of the current one if inc is nil, and reports whether it was
// running. power says what happens to unsynced writes. It does not block, so raft's own goroutines may call it.
func (m *member) powerOff(inc *incarnation, power ground.Power, why error) (ran bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.inc == nil || inc != nil && inc != m.inc {
		return false
	}
	inc = m.inc
	m.inc, m.stopErr = nil, why
	close(inc.dead)
	_ = inc.net.Close() // Close never fails
	m.cluster.locked(func() { m.image, _, _ = inc.disk.After(power, m.cluster.rng) })
	m.cluster.reaping.Go(inc.reap)
	return true
}

// shutDown stops a member's raft cleanly and ends its incarnation. It reports whether the member was running.
func (m *member) shutDown() bool {
	if inc := m.ready(); inc != nil {
		inc.stop()
	}
	return m.powerOff(nil, ground.Kept, nil)
}

// stop shuts down the incarnation's raft and waits for its goroutines to end. Later calls return at once.
func (inc *incarnation) stop() {
	if inc.stopping.Swap(true) {
		return
	}
	defer close(inc.stopped)
	ctx, cancel := context.WithTimeout(context.Background(), raftTimeout)
	defer cancel()
	if inc.guards != nil && inc.guards.Shutdown(ctx) == nil {
		_ = inc.guards.Close()
	}
}

// reap cleans up after an incarnation has lost power: it stops its raft, and then runs the cleanups of its state
// machine.
func (inc *incarnation) reap() {
	inc.stop()
	<-inc.stopped
	inc.host.close()
}

// raftTimeout is how long incarnation.await waits for a raft future. It needs a limit because a simulated disk may hang
// until the scenario ends.
const raftTimeout = 2 * clockJump

// await calls answer, which waits for a raft future, and returns its error. It gives up if the incarnation loses power
// or raftTimeout passes: a raft that shuts down never resolves the futures that wait for its state machine.
func (inc *incarnation) await(answer func() error) error {
	answered := make(chan error, 1)
	go func() { answered <- answer() }()
	select {
	case err := <-answered:
		return err
	case <-inc.dead:
	case <-time.After(raftTimeout):
	}
	select {
	case err := <-answered: // accept a late result: an acknowledgement counts even just before a power loss
		return err
	case <-time.After(time.Second):
		return raft.ErrRaftShutdown
	}
}

// awaitCommit waits for the future of a command or barrier and returns its error. It also passes the future to
// raftguard's Guards.Applied, which must see every such future.
func (inc *incarnation) awaitCommit(future raft.ApplyFuture) error {
	return inc.await(func() error {
		defer inc.guards.Applied(future)
		return future.Error()
	})
}

// ready returns the current incarnation, or nil unless its raft has started and the member is not paused.
func (m *member) ready() *incarnation {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.inc == nil || m.inc.raft == nil || !m.gate.Open() {
		return nil
	}
	return m.inc
}

// The following methods implement ground.Tap, through which the simulated network reports messages. Only Sent does
// anything: it keeps the snapshot for redeliverSnapshot.

// Asked implements ground.Tap.
func (m *member) Asked(any) {}

// Answered implements ground.Tap.
func (m *member) Answered(any, any) {}

// Sending implements ground.Tap.
func (m *member) Sending(int, uint64, uint64) uint64 { return 0 }

// Sent implements ground.Tap.
func (m *member) Sent(to int, req *raft.InstallSnapshotRequest, body *ground.Body) {
	m.cluster.members[to-1].sent.Store(&install{ground.CopyCommand(req).(*raft.InstallSnapshotRequest), body})
}

// Installing implements ground.Tap.
func (m *member) Installing(int, *raft.InstallSnapshotRequest, uint64) {}

// RefusedInstall implements ground.Tap.
func (m *member) RefusedInstall(int, *raft.InstallSnapshotRequest, string) {}

func (m *member) String() string { return fmt.Sprintf("n%d", m.number) }
