package raftguard

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Transport is a transport of hashicorp/raft, such as *raft.NetworkTransport or *raft.InmemTransport. Close must wait for nobody, and may be called
// more than once.
type Transport interface {
	raft.Transport
	raft.WithPreVote
	raft.WithClose
}

// Config is what the guards stand between.
type Config struct {
	// FSM is the state machine. Its optional interfaces, raft.BatchingFSM and raft.ConfigurationStore, are used if it has them.
	FSM raft.FSM
	// Logs and Stable are the log, and what raft keeps beside it. On a disk they must be the ones that CheckedLog and CheckedStable give.
	Logs   raft.LogStore
	Stable raft.StableStore
	// Snapshots must list a snapshot only when it is whole and on disk.
	Snapshots raft.SnapshotStore
	Transport Transport
	// Marker remembers that the stores were new. nil: this replica never had other stores, and never will.
	Marker Marker
	// Voters returns the cluster's current voters, which a replica with new stores asks for the term. Any goroutine may
	// call it, and it must not block. If it is nil, the replica finds the voters in the leader's log: until it has the
	// term, it then acknowledges only entries and snapshots that are already committed.
	Voters func() []raft.Server
	// Fence ends the replica. nil makes a new one.
	Fence *Fence
	// After is why the replica before this one, on the same stores, has ended; nil for none. See ReopenError.
	After error
	// Logger gets what operators should know. nil logs nothing.
	Logger *slog.Logger

	// SendAhead says whether a leader may now send commands while it still writes them. Nothing is committed before that write has ended.
	// Raft's own goroutine asks before each write. nil: never.
	SendAhead func() bool

	// SnapshotsBeside says that snapshots reach this replica by Install alone. One that comes with the transport is refused.
	SnapshotsBeside bool
	// Installed is told the index of each snapshot that a leader has sent, before that leader is. nil tells nobody.
	Installed func(index uint64)
	// Led is told who leads whenever a leader sends something, before raft is. nil tells nobody.
	Led func(leader raft.ServerID)
	// Tell may put something into the address field of the header of an answer, which raft does not read. Told is given the header of each answer, with
	// the time at which it was asked for. Both are nil or neither.
	Tell func(*raft.RPCHeader)
	Told func(from raft.ServerID, header raft.RPCHeader, asked time.Time)
}

// withDefaults fills in what may be left out.
func (c Config) withDefaults() Config {
	if c.Fence == nil {
		c.Fence = NewFence()
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Installed == nil {
		c.Installed = func(uint64) {}
	}
	if c.Led == nil {
		c.Led = func(raft.ServerID) {}
	}
	if c.Tell == nil {
		c.Tell, c.Told = func(*raft.RPCHeader) {}, func(raft.ServerID, raft.RPCHeader, time.Time) {}
	}
	return c
}

// Guards stand between one life of a replica's raft and its stores, its transport and its state machine. Open makes them, Start starts raft
// behind them, and Shutdown and Close end both.
type Guards struct {
	cfg       Config
	disk      *guardedLog
	ahead     ahead
	log       *logCache // of disk
	stable    *guardedStable
	joiner    *joiner
	install   *installGuard
	transport *transport
	// installedAt is the index of the newest snapshot that a leader sent: the log begins there.
	installedAt atomic.Uint64

	// These are there once raft is.
	raft     *raft.Raft
	reads    *reads
	handover *handover
	roles    *roleWatcher
}

// Open makes the log fit the newest snapshot, and puts the guards in place. Raft must not be started on the stores by anybody else. For an error that
// IsLoss recognises, the stores cannot be used any more.
func Open(cfg Config) (*Guards, error) {
	g := &Guards{cfg: cfg.withDefaults()}
	if err := g.openLog(); err != nil {
		return nil, err
	}
	var err error
	if g.joiner, err = newJoiner(g.cfg.Marker, g.log, g.cfg.Snapshots, g.cfg.Logger); err != nil {
		return nil, err
	}
	g.install = &installGuard{logger: g.cfg.Logger, log: g.log, onInstalled: g.installed, onConflict: g.cfg.Fence.Stop, base: g.disk.base.Load}
	g.transport = newTransport(&g.cfg, g.install, g.joiner)
	g.transport.stall, g.transport.ahead = &g.disk.stall, &g.ahead
	g.joiner.onJoined = g.transport.term.found
	if err := g.transport.term.open(g.stable, g.joiner.on.Load()); err != nil {
		return nil, err
	}
	g.cfg.Fence.cuts(g.transport.silence)
	return g, nil
}

// Log is the log behind its guards, for those who read it beside raft.
func (g *Guards) Log() raft.LogStore { return g.log }

// Bootstrap is raft.BootstrapCluster behind the guards. It must be called before Start, and gives raft.ErrCantBootstrap if there is something already.
func (g *Guards) Bootstrap(conf *raft.Config, first raft.Configuration) error {
	return raft.BootstrapCluster(conf, g.log, g.stable, g.cfg.Snapshots, g.transport, first)
}

// Start is raft.NewRaft behind the guards. It is called once.
func (g *Guards) Start(conf *raft.Config) (*raft.Raft, error) {
	snapshots, err := newStartSnapshots(g.cfg.Snapshots, g.log)
	if err != nil {
		return nil, err
	}
	g.transport.term.survey = g.newTermSurvey(conf)
	g.transport.start()
	g.raft, err = raft.NewRaft(conf, fenced(g.cfg.FSM, g.cfg.Fence), &joiningLog{g.log, g.joiner, g.install}, g.stable, snapshots, g.transport)
	if err != nil {
		return nil, fmt.Errorf("start Raft: %w", err)
	}
	g.disk.stall.limit.Store(int64(stallTimeouts * conf.ElectionTimeout))
	snapshots.started.Store(true)
	g.install.attach(g.raft)
	g.handover = &handover{limit: handoverTimeouts * conf.ElectionTimeout, term: g.raft.CurrentTerm, now: time.Now, fence: g.cfg.Fence}
	g.reads = &reads{raft: &leadership{g.raft, conf.LocalID, &g.transport.contacts}, log: g.log,
		poll: func(term uint64) { g.transport.poll(term, g.raft.GetConfiguration().Configuration().Servers) }}
	g.roles = newRoleWatcher(g.raft, g.joiner, g.cfg.Logger)
	g.roles.start()
	return g.raft, nil
}

// Applied must be told every future that raft.Apply has given, when it has ended.
func (g *Guards) Applied(f raft.ApplyFuture) {
	err := f.Error()
	if err == nil {
		g.joiner.committed(f.Index(), g.raft.CurrentTerm())
	}
	g.handover.ended(err)
}

// ReadIndex gives the log index up to which this leader's state machine must have applied before it answers a read that has begun: then the read sees all
// that was committed when it began. Errors are raft's, such as raft.ErrNotLeader, or say that no majority has answered before ctx ended.
func (g *Guards) ReadIndex(ctx context.Context) (uint64, error) { return g.reads.index(ctx) }

// Joining reports whether the replica has new stores and does not know yet what the cluster has committed; strictly says that it certainly had others.
func (g *Guards) Joining() (on, strictly bool) { return g.joiner.on.Load(), g.joiner.strict.Load() }

// Join notes, for good, that there is a cluster which a replica with new stores joins: until it has, it votes for nobody.
func (g *Guards) Join() error { return g.joiner.joins() }

// Joined ends the joining of a replica that is a cluster by itself: it has nobody to join.
func (g *Guards) Joined() {
	if g.joiner.on.Load() {
		g.joiner.joined("replicas", 1)
	}
}

// Abstain keeps a replica that is joining from any vote, or lets it vote again for those that are as new as itself.
func (g *Guards) Abstain(from bool) { g.joiner.abstaining.Store(from) }

// Term is the replica's current term, 0 before raft is started.
func (g *Guards) Term() uint64 { return g.install.term() }

// Decide answers a leader of a term that is about to send a snapshot beside the transport, if raft must not be given it: it may be too old, or
// the leader may be. Its last entry is at index.
func (g *Guards) Decide(term, index uint64) (decided bool, answer *raft.InstallSnapshotResponse, err error) {
	return g.transport.decide(term, index)
}

// Install hands raft a *raft.InstallSnapshotRequest that came beside the transport, with the snapshot, and waits until it is installed. False means that
// the transport is closed.
func (g *Guards) Install(rpc raft.RPC) (answer raft.RPCResponse, ok bool) {
	return g.transport.install(rpc, rpc.Command.(*raft.InstallSnapshotRequest))
}

// Shutdown ends raft. An error says that raft has not ended, as happens when a disk hangs: the stores must stay open then.
func (g *Guards) Shutdown(ctx context.Context) error {
	if g.raft == nil {
		return nil
	}
	g.roles.close()
	future, ended := g.raft.Shutdown(), make(chan struct{})
	go func() {
		_ = future.Error() // it gives none
		_ = g.ahead.wait() // the fence has its error
		close(ended)
	}()
	select {
	case <-ended:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("wait for Raft to stop: %w", context.Cause(ctx))
	}
}

// Close closes the transport. The stores are the caller's to close.
func (g *Guards) Close() error { return g.transport.Close() }
