package membership

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/raftconfig"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/node/link"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// Config holds the settings and the dependencies of a manager.
type Config struct {
	// These fields are those of node.Config.
	ID, ClusterID                string
	ElectionTimeout, PeerTimeout time.Duration
	Logger                       *slog.Logger

	// These fields are those of node.Parts. Handshaker and Random may be nil.
	Machine     Machine
	Logs        raft.LogStore
	Stable      raft.StableStore
	Checkpoints raft.SnapshotStore
	Marker      raftguard.Marker
	Handshaker  Handshaker
	Random      func([]byte)

	// Peers is the table that the manager keeps up to date.
	Peers *PeerTable
	// Fence stops the replica if the identity or the membership cannot be stored.
	Fence *raftguard.Fence
	// WaitLinearizable waits until Machine has applied all entries that were committed before the call.
	WaitLinearizable func(context.Context) error
	// OnVoters receives the voters at the start and after each change.
	OnVoters func([]string)
	// OnChange is called after each change of the membership.
	OnChange func()
}

// Machine is the part of the state machine that membership depends on.
type Machine interface {
	Latest() fsm.Attestation
	Status() fsm.MachineStatus
}

// Manager owns the cluster identity, the bootstrap, the membership view and the reconciler of one replica.
// The package documentation gives the order of calls.
type Manager struct {
	cfg    Config
	guards *raftguard.Guards // set by Recover
	raft   *raft.Raft        // set by Start

	identity     *clusterIdentity
	view         *configSync
	reconciler   *reconciler
	bootstrapper *bootstrapper // nil unless the replica is new
	newestRules  atomic.Bool   // the cluster has the newest rules that this program knows
	// caughtUpTerm is the newest term in which this replica has led, and has applied the entries of earlier leaders.
	caughtUpTerm atomic.Uint64
}

// New reads the stored cluster identity and returns a manager.
func New(cfg Config) (*Manager, error) {
	m := &Manager{cfg: cfg}
	m.view, m.reconciler = newConfigSync(m), newReconciler(m)
	var err error
	if m.identity, err = newClusterIdentity(&cfg); err != nil {
		return nil, err
	}
	if err := m.markEmptiedFolder(); err != nil {
		return nil, err
	}
	return m, nil
}

// Intercept wraps the log and the transport in c, and sets the hooks through which m observes Raft.
func (m *Manager) Intercept(c *raftguard.Config) {
	c.Logs = &observedLog{c.Logs, m.identity}
	c.Transport = &namedNetwork{&surveyNetwork{c.Transport, m.view}, m.view.book}
	c.Voters, c.Led = m.view.voters, m.identity.led
	_, c.InitialIndex = originOf(m.cfg.Marker)
	// Replicate in parallel with the leader's own write only once no further bootstrap entry is due: the leader must
	// store such an entry before it sends it.
	c.SendAhead = m.newestRules.Load
}

// Recover inspects the log and the checkpoints. It reports whether the replica had data and has lost all of it.
func (m *Manager) Recover(guards *raftguard.Guards) (lost bool, err error) {
	m.guards = guards
	err = m.identity.load(guards, m.cfg.Checkpoints)
	return m.Hello().Holding == link.LostRounds, err
}

// Start begins to answer peers, and starts the reconciler and, on a new replica, the bootstrap.
func (m *Manager) Start(r *raft.Raft) {
	m.raft = r
	m.identity.restored()
	m.view.start()
	m.reconciler.start()
	if m.bootstrapper != nil {
		m.bootstrapper.start()
	}
}

// StopBootstrap cancels the bootstrap without waiting for it.
func (m *Manager) StopBootstrap() { m.bootstrapper.stop() }

// StopReconciler stops the reconciler and waits for it to exit. Raft must still be running.
func (m *Manager) StopReconciler(ctx context.Context) error { return m.reconciler.close(ctx) }

// Close waits for outstanding requests to peers. The network must be closed first.
func (m *Manager) Close() {
	m.bootstrapper.ended()
	m.view.close()
}

// Applied must be called with each applied round.
func (m *Manager) Applied(entry *raft.Log) { m.identity.applied(entry) }

// Configured must be called with each committed Raft configuration.
func (m *Manager) Configured(index uint64, c raft.Configuration) { m.view.configured(index, c) }

// Installed must be called after a checkpoint from the leader was installed.
func (m *Manager) Installed() { m.view.restored() }

// Hello returns this replica's current handshake. The caller must not modify it.
func (m *Manager) Hello() *link.Hello { return m.identity.known.Own() }

// Change records the requested membership change in the log, and waits until that entry is committed. It does not wait
// for the change itself, which the reconciler of the current or a later leader carries out.
func (m *Manager) Change(ctx context.Context, r raftconfig.Request) error {
	return m.reconciler.request(ctx, r)
}

// Describe fills in the membership fields of a status report.
func (m *Manager) Describe(s *wire.StatusReport) {
	if own := m.Hello(); own.Settled {
		s.Identity = own.Identity.String()
		state := m.cfg.Machine.Status()
		s.Restored = state.Restored || m.inherited(state)
	} else if own.Provisional() {
		s.Origin, s.Restored = own.Identity.Origin().String(), true
	}
	for _, mismatch := range m.identity.known.Mismatches() {
		s.Mismatches = append(s.Mismatches, wire.MismatchReport(mismatch))
	}
	s.Misplaced, s.ChangeWaits = m.view.misplacements(), m.Report().Waits
	if m.bootstrapper != nil {
		s.Founding = m.bootstrapper.waitsFor()
	}
}

// Report returns the membership as this replica knows it.
func (m *Manager) Report() wire.MembersReport {
	_, leader := m.raft.LeaderWithID()
	report, book := wire.MembersReport{Cluster: m.cfg.ClusterID, Leader: string(leader)}, m.view.book
	for _, member := range book.Roster().Members {
		at := book.Place(member.ID)
		report.Members = append(report.Members, wire.MemberReport{
			ID: member.ID, Raft: at.Raft, HTTP: at.HTTP, Voter: member.Voter,
			Change: member.Doing(), Replaces: member.Replaces,
		})
		if member.Doing() != "" {
			report.Waits = m.reconciler.waits.Load().(string)
		}
	}
	slices.SortFunc(report.Members, func(a, b wire.MemberReport) int { return cmp.Compare(a.ID, b.ID) })
	return report
}
