//go:build go1.25

package fsmtest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/ground"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/raftguard"
)

// member is one replica of a cluster through all its lives: what outlasts its power.
type member struct {
	c      *cluster
	number int
	gate   ground.Gate
	shelf  shelf

	mu     sync.Mutex
	image  ground.Image
	after  error // why its last life has ended by itself
	wanted bool  // it shall run
	gone   bool  // it has left the cluster
	slow   bool
	armed  *step // a crash that waits for a write
	writes int   // and for so many more before
	leaps  bool  // its clock jumps before the machine is used again
	life   *life // nil: it is off
}

// life is a member between power on and power off.
type life struct {
	m       *member
	dead    chan struct{}
	host    *host
	machine raft.FSM
	disk    *ground.Disk
	net     *ground.Transport
	guards  *raftguard.Guards
	raft    *raft.Raft // nil until it has started

	entering chan struct{} // holds one: the machine was given something
	mu       sync.Mutex
	busy     bool            // the machine has not returned
	taken    *drivenSnapshot // the newest; nil: there was none
	applied  uint64          // the newest index that it was given
	answers  map[uint64]*image
}

// begin gives a member power and starts its raft. Founders know each other from the beginning.
func (m *member) begin() error {
	l := &life{m: m, dead: make(chan struct{}), host: newHost(m.c.g.t), entering: make(chan struct{}, 1), answers: map[uint64]*image{}}
	l.machine = m.c.g.machine(l.host)
	m.mu.Lock()
	l.disk = ground.NewDisk(m.image, m, &m.gate, l.dead)
	l.disk.Reached = func(ground.Step, int) { m.wrote(l) }
	l.net = ground.NewTransport(m.c.net, m.number, &m.gate, m)
	after := m.after
	m.life, m.after = l, nil
	m.mu.Unlock()
	m.c.lives = append(m.c.lives, l)
	fence := raftguard.NewFence()
	var err error
	l.guards, err = raftguard.Open(raftguard.Config{FSM: l.given(), Logs: l.disk, Stable: l.disk, Snapshots: openShelf{&m.shelf, l.dead},
		Transport: l.net, Fence: fence, After: after})
	if err != nil {
		return err
	}
	go m.watch(l, fence)
	m.c.net.Attach(l.net)
	conf := m.config()
	if m.number <= founders {
		if err := l.guards.Bootstrap(conf, m.c.founding()); err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
			return err
		}
	}
	started, err := l.guards.Start(conf)
	m.mu.Lock()
	defer m.mu.Unlock()
	l.raft = started
	return err
}

// electionTime is how long a leader may be silent.
const electionTime = 2 * time.Second

func (m *member) config() *raft.Config {
	conf := raft.DefaultConfig()
	conf.LocalID = ground.ServerID(m.number)
	conf.LogOutput, conf.LogLevel = io.Discard, "OFF"
	conf.SnapshotInterval, conf.SnapshotThreshold, conf.TrailingLogs = 10_000*time.Hour, math.MaxUint64, 1
	conf.HeartbeatTimeout, conf.ElectionTimeout, conf.LeaderLeaseTimeout = electionTime, electionTime, electionTime/2
	conf.CommitTimeout = electionTime / 10 // the heartbeats of a quiet hour cost more than all commands
	conf.ShutdownOnRemove, conf.NoLegacyTelemetry, conf.NotifyCh = false, true, m.c.roles
	return conf
}

// watch ends a life whose guards have ended it. It starts again with what it has.
func (m *member) watch(l *life, fence *raftguard.Fence) {
	select {
	case <-fence.Stopped():
		m.off(l, ground.Kept, fence.Err())
	case <-l.dead:
	}
}

// off takes the power away from a life; nil is the one that runs. It waits for nobody, and raft's own goroutines may call it.
func (m *member) off(l *life, power ground.Power, why error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.life == nil || l != nil && l != m.life {
		return
	}
	l = m.life
	m.life, m.after, m.armed = nil, why, nil
	close(l.dead)
	_ = l.net.Close() // it gives none
	m.c.chance(func() { m.image, _, _ = l.disk.After(power, m.c.rng) })
	m.c.buried.Go(l.bury)
}

// bury waits until the goroutines of a dead life have ended, and ends its machine.
func (l *life) bury() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if l.guards != nil && l.guards.Shutdown(ctx) == nil {
		_ = l.guards.Close()
	}
	l.host.close()
}

// await waits for an answer of raft, or until the life has ended. A raft that shuts down never answers what waited for its machine.
func (l *life) await(answer func() error) error {
	answered := make(chan error, 1)
	go func() { answered <- answer() }()
	select {
	case err := <-answered:
		return err
	case <-l.dead:
	}
	select {
	case err := <-answered: // a success in the last moment must hold too
		return err
	case <-time.After(time.Second):
		return raft.ErrRaftShutdown
	}
}

// committed waits for a command or a barrier, and tells the guards of it.
func (l *life) committed(future raft.ApplyFuture) error {
	return l.await(func() error {
		defer l.guards.Applied(future)
		return future.Error()
	})
}

// wrote counts the writes that a crash waits for.
func (m *member) wrote(l *life) {
	m.mu.Lock()
	due := m.life == l && m.armed != nil
	if due {
		m.writes--
		due = m.writes <= 0
	}
	power := ground.Kept
	if due {
		power = m.armed.power
	}
	m.mu.Unlock()
	if due {
		m.off(l, power, nil)
	}
}

// ready gives the life that runs, if its raft has started.
func (m *member) ready() *life {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.life == nil || m.life.raft == nil {
		return nil
	}
	return m.life
}

// leap lets the time pass by which the clock jumps. For the machine it is the same, and nobody else waits for it.
func (m *member) leap(dead <-chan struct{}) {
	if m.isLeaping() {
		ground.Sleep(clockJump, dead)
		m.mu.Lock()
		defer m.mu.Unlock()
		m.leaps = false
	}
}

func (m *member) isLeaping() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.leaps
}

const (
	writeTime     = time.Millisecond
	slowWriteTime = 40 * time.Millisecond
	slowSnapshot  = 10 * time.Second
)

func (m *member) isSlow() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.slow
}

// Begin implements ground.Faults.
func (m *member) Begin(op ground.Op, _ int, dead <-chan struct{}) (rest time.Duration, err error) {
	if op == ground.OpRead {
		return 0, nil
	}
	takes := writeTime
	if m.isSlow() {
		takes = slowWriteTime
	}
	if !ground.Sleep(takes/2, dead) {
		return 0, ground.ErrDead
	}
	return takes / 2, nil
}

// Sync implements ground.Faults.
func (m *member) Sync(<-chan struct{}) (synced bool, err error) { return true, nil }

// A member need not hear what the network could tell it.

// Asked implements ground.Tap.
func (m *member) Asked(any) {}

// Answered implements ground.Tap.
func (m *member) Answered(any, any) {}

// Sending implements ground.Tap.
func (m *member) Sending(int, uint64, uint64) uint64 { return 0 }

// Sent implements ground.Tap.
func (m *member) Sent(int, *raft.InstallSnapshotRequest, *ground.Body) { m.c.installs.Add(1) }

// Installing implements ground.Tap.
func (m *member) Installing(int, *raft.InstallSnapshotRequest, uint64) {}

// RefusedInstall implements ground.Tap.
func (m *member) RefusedInstall(int, *raft.InstallSnapshotRequest, string) {}

func (m *member) String() string { return fmt.Sprintf("n%d", m.number) }
