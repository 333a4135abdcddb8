package raftguard

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Transport is a transport of hashicorp/raft, such as *raft.NetworkTransport or *raft.InmemTransport. Close must not
// block, and may be called more than once.
type Transport interface {
	raft.Transport
	raft.WithPreVote
	raft.WithClose
}

// Config holds the stores, transport and state machine to guard.
type Config struct {
	// FSM is the state machine. Its optional interfaces, raft.BatchingFSM and raft.ConfigurationStore, are used if it
	// has them.
	FSM raft.FSM
	// Logs and Stable are raft's log store and stable store. For Open, wrap on-disk stores with CheckedLog and
	// CheckedStable.
	Logs   raft.LogStore
	Stable raft.StableStore
	// Snapshots must list a snapshot only when it is complete and durable.
	Snapshots raft.SnapshotStore
	Transport Transport
	// Marker records that the replica started with empty stores. It may be nil only if the stores are never replaced.
	Marker Marker
	// InitialIndex is, for a cluster that was created from a snapshot, the index of that snapshot; otherwise it is 0.
	// Every initial member starts with that snapshot. So a candidate whose log ends at this index counts as new, and a
	// joining replica may vote for it.
	InitialIndex uint64
	// Voters returns the cluster's current voters. A replica that starts with empty stores has lost its Raft term, and
	// asks them for the current one. Any goroutine may call Voters, and it must not block. If it is nil, the replica
	// finds the voters in the log that the leader sends: until it has learned the term, it then acknowledges only
	// entries and snapshots that are already committed.
	Voters func() []raft.Server
	// Commits, if not nil, makes the replica stop with a *LostCommitError instead of overwriting entries that it knew
	// to be committed. Open fails with an *OutdatedLogError if the log lacks one. The state machine must call
	// Guards.Committed.
	Commits CommitHint
	// Fence cuts the replica off from the network and the state machine at its first failure. If nil, Open creates one.
	Fence *Fence
	// After is the error that stopped the previous instance on these stores, if any. See ReopenError.
	After error
	// Logger receives messages for operators. If nil, they are discarded.
	Logger *slog.Logger

	// AppendBytes bounds the entries of one message to a follower, except for a single larger entry. The cache of the
	// newest entries holds twice as much. 0 or less means 8 MiB.
	AppendBytes int

	// SendAhead reports whether the leader may replicate commands in parallel with its own log write. Nothing is
	// committed before that write completes. Raft's main goroutine calls it before each write. nil means never.
	SendAhead func() bool

	// SnapshotsBeside declares that snapshots arrive out of band, through Guards.Install. Snapshots that arrive on the
	// transport are then refused.
	SnapshotsBeside bool
	// Installed, if not nil, is called with the index of each snapshot installed from a leader, before the leader gets
	// its response.
	Installed func(index uint64)
	// Led, if not nil, is called with the leader's ID whenever a request from a leader arrives, before raft sees the
	// request.
	Led func(leader raft.ServerID)
	// Tell and Told let replicas piggyback data on raft's responses. On the responding replica, Tell may store data in
	// the address field of the response header, which raft does not read. On the requesting replica, Told receives each
	// response header and the time at which the request was sent. Set both or neither.
	Tell func(*raft.RPCHeader)
	Told func(from raft.ServerID, header raft.RPCHeader, asked time.Time)
}

// withDefaults returns c with defaults for the optional fields.
func (c Config) withDefaults() Config {
	if c.Fence == nil {
		c.Fence = NewFence()
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.AppendBytes <= 0 {
		c.AppendBytes = maxEntriesBytes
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

// Guards sits between one raft instance and its stores, transport and state machine. Create it with Open, start raft
// with Start, and stop with Shutdown and Close.
type Guards struct {
	cfg       Config
	disk      *guardedLog
	pending   pendingWrite
	log       *logCache // cache of the newest entries, on top of disk
	stable    *guardedStable
	joiner    *joiner
	install   *installGuard
	transport *transport
	commits   *commitGuard // nil without Config.Commits
	// installedAt is the index of the newest snapshot that this instance has received from a leader, or 0. Log entries
	// before that index have been deleted.
	installedAt atomic.Uint64
	retention   retention

	// Start sets these fields.
	raft     *raft.Raft
	reads    *readIndexer
	transfer *transferGuard
	roles    *roleWatcher
}

// Open reconciles the log with the newest snapshot and installs the guards. Start raft on these stores only through
// Guards.Start. If IsLoss is true for the error, the stores are no longer usable. If cfg.Logs and cfg.Stable come
// straight from CheckedLog and CheckedStable, Open first calls Adopt on them.
func Open(cfg Config) (*Guards, error) {
	g := &Guards{cfg: cfg.withDefaults()}
	if err := g.openLog(); err != nil {
		return nil, err
	}
	var err error
	if g.joiner, err = newJoiner(g.cfg.Marker, g.log, g.cfg.Snapshots, g.cfg.Logger); err != nil {
		return nil, err
	}
	g.install = &installGuard{logger: g.cfg.Logger, log: g.log, onInstalled: g.onInstalled, onConflict: g.cfg.Fence.Stop, base: g.disk.base.Load}
	g.transport = newTransport(&g.cfg, g.install, g.joiner)
	g.transport.stall, g.transport.pending = &g.disk.stall, &g.pending
	g.commits = newCommitGuard(&g.cfg, g.log, g.disk.base.Load())
	g.transport.commits = g.commits
	if err := g.checkOwnLog(); err != nil {
		return nil, err
	}
	g.joiner.initialIndex = g.cfg.InitialIndex
	g.joiner.onJoined = g.transport.term.markRecovered
	if err := g.transport.term.open(g.stable, g.joiner.joining.Load()); err != nil {
		return nil, err
	}
	g.cfg.Fence.onStop(g.transport.disconnect)
	return g, nil
}

// Log returns the guarded log store, for reading while raft runs.
func (g *Guards) Log() raft.LogStore { return g.log }

// Bootstrap calls raft.BootstrapCluster on the guarded stores. Call it before Start. It returns raft.ErrCantBootstrap
// if the stores already hold state.
func (g *Guards) Bootstrap(conf *raft.Config, first raft.Configuration) error {
	return raft.BootstrapCluster(conf, g.log, g.stable, g.cfg.Snapshots, g.transport, first)
}

// Start calls raft.NewRaft with the guards in place. Call it once.
func (g *Guards) Start(conf *raft.Config) (*raft.Raft, error) {
	snapshots, err := newStartSnapshots(g.cfg.Snapshots, g.log)
	if err != nil {
		return nil, err
	}
	g.transport.term.survey = g.newTermSurvey(conf)
	g.transport.start()
	g.raft, err = raft.NewRaft(conf, newFencedFSM(g.cfg.FSM, g.cfg.Fence), &joiningLog{g.log, g.joiner, g.install}, g.stable, snapshots, g.transport)
	if err != nil {
		return nil, fmt.Errorf("start Raft: %w", err)
	}
	g.disk.stall.limit.Store(int64(stallTimeouts * conf.ElectionTimeout))
	snapshots.started.Store(true)
	g.install.attach(g.raft)
	g.transfer = &transferGuard{limit: transferTimeouts * conf.ElectionTimeout, term: g.raft.CurrentTerm, now: time.Now, fence: g.cfg.Fence}
	g.reads = &readIndexer{raft: &leadership{g.raft, conf.LocalID, &g.transport.contacts}, log: g.log,
		poll: func(term uint64) { g.transport.poll(term, g.raft.GetConfiguration().Configuration().Servers) }}
	g.reads.commandsOnly = !takesConfigurations(g.cfg.FSM)
	g.roles = newRoleWatcher(g.raft, g.joiner, g.cfg.Logger)
	g.roles.start()
	return g.raft, nil
}

// Applied must be called with every future from raft.Apply, once the future has completed. The guards use the result to
// detect a stuck leadership transfer. A success also shows that a leader that started with empty stores now has all
// committed entries, so that [Guards.Joining] becomes false.
func (g *Guards) Applied(f raft.ApplyFuture) {
	err := f.Error()
	if err == nil {
		g.joiner.observeCommit(f.Index(), g.raft.CurrentTerm())
	}
	g.transfer.observe(err)
}

// ReadIndex returns the log index that the leader's state machine must apply before it serves a linearizable read. The
// read then sees everything committed before the call. It fails with a raft error such as raft.ErrNotLeader, or if no
// majority responds before ctx ends.
func (g *Guards) ReadIndex(ctx context.Context) (uint64, error) { return g.reads.index(ctx) }

// Joining reports whether the replica started with empty stores and has not caught up yet. The second result is true if
// its cluster is known to exist already, in which case the replica grants no votes at all while it is joining.
func (g *Guards) Joining() (on, strictly bool) {
	return g.joiner.joining.Load(), g.joiner.strict.Load()
}

// Join declares that a replica that started with empty stores is joining an existing cluster, so that it grants no
// votes until it has caught up. This survives a restart only if the Marker has the methods JoinStrictly and Strictly.
// Join does nothing if the replica has already caught up.
func (g *Guards) Join() error { return g.joiner.joinStrictly() }

// Joined declares that a replica that started with empty stores has caught up, so that it may vote and lead. Use it for
// the only member of a cluster, which has no leader to catch up with.
func (g *Guards) Joined() {
	if g.joiner.joining.Load() {
		g.joiner.finishJoining("replicas", 1)
	}
}

// Abstain sets whether the replica refuses all votes while it is joining, that is, from a start with empty stores until
// it has caught up. By default, a joining replica votes for a candidate whose log holds only the initial configuration,
// so that a new cluster can elect its first leader.
func (g *Guards) Abstain(from bool) { g.joiner.abstaining.Store(from) }

// Term returns the replica's current term, 0 before raft is started.
func (g *Guards) Term() uint64 { return g.install.term() }

// Decide reports whether a snapshot that a leader offers outside raft's transport can be answered without transferring
// it. term is the leader's term, and index that of the snapshot's last entry. If decided is true, for example because
// the snapshot or the term is stale, send answer and err to the leader and do not call Install. Otherwise
// transfer the snapshot and call Install.
func (g *Guards) Decide(term, index uint64) (decided bool, answer *raft.InstallSnapshotResponse, err error) {
	return g.transport.decide(term, index)
}

// Install passes raft a snapshot that arrived outside its transport, and waits for the installation. rpc holds the
// *raft.InstallSnapshotRequest and the snapshot. ok is false if the transport is closed.
func (g *Guards) Install(rpc raft.RPC) (answer raft.RPCResponse, ok bool) {
	return g.transport.install(rpc, rpc.Command.(*raft.InstallSnapshotRequest))
}

// Shutdown stops raft. An error means that raft is still running, for example on a hung disk. The stores must then stay
// open.
func (g *Guards) Shutdown(ctx context.Context) error {
	if g.raft == nil {
		return nil
	}
	g.roles.close()
	future, ended := g.raft.Shutdown(), make(chan struct{})
	go func() {
		_ = future.Error()   // always nil
		_ = g.pending.wait() // the fence records any error
		close(ended)
	}()
	select {
	case <-ended:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("wait for Raft to stop: %w", context.Cause(ctx))
	}
}

// Close closes the transport. The caller must close the stores.
func (g *Guards) Close() error { return g.transport.Close() }
