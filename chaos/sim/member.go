package sim

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/node"
)

// member is one replica of the cluster across restarts: its device, its options, its clock.
type member struct {
	c      *cluster
	number int
	gate   ground.Gate
	faults diskFaults
	dice   *dice

	mu      sync.Mutex
	device  *device
	options plan.Options
	wanted  bool // it should be running
	barred  bool // it diverged: it is not started again unless it is wiped
	absent  bool // a membership fault has removed or demoted it
	// spared counts the active faults that were allowed to take away the replica's data or membership; see
	// cluster.spare.
	spared int
	inc    *incarnation
	armed  *armedCrash
	skew   time.Duration
	drift  *drifting
	seen   map[uint64]history.Role // recorded roles, by term
	// applied is the newest log index that it has applied in this incarnation.
	applied uint64

	wake chan struct{} // signals that wanted has changed

	failedAudit atomic.Pointer[failedAudit]
}

func newMember(c *cluster, number int, o plan.Options) *member {
	m := &member{c: c, number: number, options: o, wake: make(chan struct{}, 1), seen: map[uint64]history.Role{},
		dice: newDice(c.plan.Seed, 0x6d656d00+uint64(number)), device: newDevice(filepath.Join(c.home, fmt.Sprint(number)))}
	m.faults = newDiskFaults(m.dice.fork(), func(name history.MarkName) {
		c.record(history.Event{Kind: history.Mark, Node: uint8(number), Text: string(name)})
	})
	return m
}

// config returns the replica's node configuration.
func (m *member) config() node.Config {
	m.mu.Lock()
	o := m.options
	m.mu.Unlock()
	cfg := node.Config{ID: string(ground.ServerID(m.number)), ClusterID: "sim", Tracker: memstore.Tracker(o.Tracker), OptLevel: canister.OptLevel(o.Opt),
		Workers: o.Workers, CheckpointEvery: uint64(o.Checkpoint), CheckpointsKept: o.Kept, TrailingLogs: uint64(o.Trailing),
		RoundMessages: o.Messages, RoundBytes: o.Bytes, RoundsInFlight: o.Inflight, AppendEntries: o.Append,
		ElectionTimeout: m.c.plan.Cluster.Election, RequestTimeout: 10 * time.Second, PeerTimeout: m.c.net.Timeout, Logger: m.c.opts.Logger}
	cfg.OutcallAnswers = m.c.work.Workload.OutcallAnswers()
	if load := m.c.opts.Load; load != nil && load.OutcallAnswers != nil {
		cfg.OutcallAnswers = load.OutcallAnswers
	}
	for _, other := range m.c.members {
		cfg.Peers = append(cfg.Peers, node.Peer{ID: string(ground.ServerID(other.number))})
	}
	return cfg
}

func (m *member) poke() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// want sets whether the replica should be running. If up is false, it also asks the replica to stop gracefully, unless
// crash is true, which means that the caller is about to crash it instead.
func (m *member) want(up, crash bool) {
	m.mu.Lock()
	m.wanted = up
	if l := m.inc; l != nil && !up && !crash {
		select {
		case <-l.quit:
		default:
			close(l.quit)
		}
	}
	m.mu.Unlock()
	m.poke()
}

// current returns the running incarnation, or nil.
func (m *member) current() *incarnation {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.inc
}

// leaves sets m.absent, which says that a membership fault is removing or demoting the replica.
func (m *member) leaves(absent bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.absent = absent
}

// spares adds more, which may be negative, to m.spared: the number of active faults that have reserved this replica in
// order to destroy its data or remove it from the cluster (see cluster.spare).
func (m *member) spares(more int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.spared += more
}

// isSpared reports whether an active fault has reserved this replica in order to destroy its data or remove it from the
// cluster (see cluster.spare).
func (m *member) isSpared() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.spared > 0
}

// leads reports whether the replica believes that it is the leader.
func (m *member) leads() bool {
	r := m.raft()
	return r != nil && r.State() == raft.Leader
}

// raft returns the replica's Raft instance, or nil if it is not running.
func (m *member) raft() *raft.Raft {
	if l := m.current(); l != nil {
		return l.raft()
	}
	return nil
}

// voters returns the voters in the replica's latest configuration, or nil if it is not running.
func (m *member) voters() []int {
	r := m.raft()
	if r == nil {
		return nil
	}
	known := r.GetConfiguration()
	if known.Error() != nil {
		return nil
	}
	return votersOf(known.Configuration())
}

// restartPause is the delay before a replica that stopped by itself is restarted.
const restartPause = 300 * time.Millisecond

// keep restarts the replica whenever it should be running, until the cluster stops.
func (m *member) keep() {
	for {
		m.mu.Lock()
		start := m.wanted && !m.barred && m.inc == nil
		m.mu.Unlock()
		if start {
			m.live()
			if !ground.Sleep(restartPause, m.c.over) {
				return
			}
			continue
		}
		select {
		case <-m.wake:
		case <-m.c.over:
			return
		}
	}
}

// live runs one incarnation, from power on to its end.
func (m *member) live() {
	m.mu.Lock()
	l, err := newIncarnation(m)
	if err == nil {
		m.inc, m.applied = l, 0
	}
	m.mu.Unlock()
	if err != nil {
		m.c.fail(fmt.Errorf("replica %d: %w", m.number, err))
		return
	}
	m.c.moments.reach(plan.AtStart, m.number)
	go m.run(l)
	select {
	case <-l.running:
	case <-l.dead:
		return
	}
	if l.process == nil {
		m.unplug(l)
		return
	}
	l.reach(plan.AtReady)
	select {
	case <-l.dead:
	case <-l.quit:
		l.end()
		m.finish(l, history.Event{Kind: history.Stopped, Text: "stopped in order"})
	case <-l.process.Done():
		m.ended(l, l.process.Err())
	case <-m.c.over:
		l.end()
		l.powerOff()
	}
}

// run starts the process, which may take virtual time.
func (m *member) run(l *incarnation) {
	err := l.start()
	if err != nil && l.ctx.Err() == nil {
		l.record(history.Event{Kind: history.Stopped, Text: "it does not start: " + err.Error()})
		m.c.mu.Lock()
		m.c.noStart = err
		m.c.mu.Unlock()
	}
}

// ended cleans up after a replica that stopped by itself, and records why. A replica that diverged is barred from
// restarting.
func (m *member) ended(l *incarnation, reason error) {
	e := history.Event{Kind: history.Stopped, Text: fmt.Sprint(reason)}
	var diverged *fsm.DivergedError
	if errors.As(reason, &diverged) {
		e = history.Event{Kind: history.Diverged, Round: uint64(diverged.Round), Root: diverged.Own, Text: reason.Error()}
	} else if mismatch, found := errors.AsType[*fsm.AuditError](reason); found {
		e = l.auditFailed(mismatch)
	}
	if e.Kind == history.Diverged {
		m.mu.Lock()
		m.barred = true
		m.mu.Unlock()
	}
	l.end()
	m.finish(l, e)
}

// finish records e as the last event of incarnation l, and powers it off without losing any writes.
func (m *member) finish(l *incarnation, e history.Event) {
	l.record(e)
	m.unplug(l)
}

func (m *member) unplug(l *incarnation) {
	m.mu.Lock()
	defer m.mu.Unlock()
	l.powerOff()
	if m.inc != l {
		return
	}
	m.inc = nil
	m.dice.with(func(r *randomSource) { m.device.image, _, _ = l.disk.After(ground.Kept, r) })
}

// crash cuts the power of incarnation l, and reports whether l was still running. It does not wait for the replica, and
// may be called from the replica's own goroutines.
func (m *member) crash(l *incarnation, power plan.Power, fault int) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.inc != l || l == nil {
		return false
	}
	l.powerOff()
	m.inc = nil
	old := m.device.files.Home
	var lost left
	var err error
	m.dice.with(func(r *randomSource) { lost, err = m.device.unplug(l.disk, power, r) })
	if err != nil {
		m.c.fail(err)
	}
	m.c.record(history.Event{Kind: history.Crashed, Node: uint8(m.number), Fault: uint32(fault), Text: "power: " + string(power)})
	if lost.lost > 0 {
		m.faults.mark(history.MarkWritesLost)
	}
	if lost.torn > 0 {
		m.faults.mark(history.MarkWritesTorn)
	}
	m.c.buried.Go(func() {
		l.bury()
		_ = os.RemoveAll(old) // leftovers only waste space
	})
	m.poke()
	return true
}

// settled waits until the replica is down, stopping it again if another fault restarts it.
func (m *member) settled() {
	for m.current() != nil {
		m.want(false, false)
		if !ground.Sleep(10*time.Millisecond, m.c.failed) {
			return
		}
	}
}

func (m *member) optionsNow() plan.Options {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.options
}

func (m *member) setOptions(o plan.Options) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.options = o
}

// wipe erases the device. The replica must be down.
func (m *member) wipe() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.device.wipe()
	m.barred = false
	m.c.record(history.Event{Kind: history.Damaged, Node: uint8(m.number), Text: "the disk is new"})
}

// reached records that the replica has applied an index.
func (m *member) reached(index uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.applied = max(m.applied, index)
}

// appliedNow returns the newest log index applied in this incarnation.
func (m *member) appliedNow() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.applied
}
