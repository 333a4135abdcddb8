package node

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/roster"
	"github.com/lockstep-raft/lockstep/node/link"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// managerConfig holds the settings and the dependencies of a manager.
type managerConfig struct {
	// These fields are those of node.Config.
	ID, ClusterID                string
	ElectionTimeout, PeerTimeout time.Duration
	Logger                       *slog.Logger

	// These fields are those of node.Parts. Handshaker and Random may be nil.
	Machine     stateReader
	Logs        raft.LogStore
	Stable      raft.StableStore
	Checkpoints raft.SnapshotStore
	Marker      raftguard.Marker
	Handshaker  Greeter
	Random      func([]byte)

	// Peers is the table that the manager keeps up to date.
	Peers *peerTable
	// Fence stops the replica if the identity or the roster cannot be stored.
	Fence *raftguard.Fence
	// WaitLinearizable waits until Machine has applied all entries that were committed before the call.
	WaitLinearizable func(context.Context) error
	// OnVoters receives the voters at the start and after each change.
	OnVoters func([]string)
	// OnChange is called after each change of the roster.
	OnChange func()
}

// stateReader is the part of the state machine that membership depends on.
type stateReader interface {
	Latest() fsm.Attestation
	Status() fsm.MachineStatus
}

// manager owns the cluster identity, the bootstrap, the membership view and the reconciler of one replica.
// The package documentation gives the order of calls.
type manager struct {
	cfg    managerConfig
	guards *raftguard.Guards // set by Recover
	raft   *raft.Raft        // set by Start

	belonging *belonging
	standings *standings
	steward   *steward
	founder   *founder    // nil unless the replica is new
	modern    atomic.Bool // the cluster has the newest rules that this program knows
}

// newManager reads the stored cluster identity and returns a manager.
func newManager(cfg managerConfig) (*manager, error) {
	m := &manager{cfg: cfg}
	m.standings, m.steward = newStandings(m), newSteward(m)
	var err error
	if m.belonging, err = newBelonging(&cfg); err != nil {
		return nil, err
	}
	if err := m.markEmptiedFolder(); err != nil {
		return nil, err
	}
	return m, nil
}

// Intercept wraps the log and the transport in c, and sets the hooks through which m observes Raft.
func (m *manager) Intercept(c *raftguard.Config) {
	c.Logs = &rememberedLog{c.Logs, m.belonging}
	c.Transport = &namedNetwork{&surveyNetwork{c.Transport, m.standings}, m.standings.book}
	c.Voters, c.Led = m.standings.voters, m.belonging.led
	c.SendAhead = m.modern.Load // a bootstrap entry must be stored here before it is sent
}

// Recover inspects the log and the checkpoints. It reports whether the replica had data and has lost all of it.
func (m *manager) Recover(guards *raftguard.Guards) (lost bool, err error) {
	m.guards = guards
	err = m.belonging.look(guards, m.cfg.Checkpoints)
	return m.Hello().Holding == link.LostRounds, err
}

// Start begins to answer peers, and starts the reconciler and, on a new replica, the bootstrap.
func (m *manager) Start(r *raft.Raft) {
	m.raft = r
	m.belonging.restored()
	m.standings.start()
	m.steward.start()
	if m.founder != nil {
		m.founder.start()
	}
}

// StopBootstrap cancels the bootstrap without waiting for it.
func (m *manager) StopBootstrap() { m.founder.stop() }

// StopReconciler waits for the reconciler to exit. Raft must still be running.
func (m *manager) StopReconciler(ctx context.Context) error { return m.steward.close(ctx) }

// Close waits for outstanding requests to peers. The network must be closed first.
func (m *manager) Close() {
	m.founder.ended()
	m.standings.close()
}

// Applied must be called with each applied round.
func (m *manager) Applied(entry *raft.Log) { m.belonging.applied(entry) }

// Configured must be called with each committed Raft configuration.
func (m *manager) Configured(index uint64, c raft.Configuration) { m.standings.configured(index, c) }

// Installed must be called after a checkpoint from the leader was installed.
func (m *manager) Installed() { m.standings.restored() }

// Hello returns this replica's current handshake. The caller must not modify it.
func (m *manager) Hello() *link.Hello { return m.belonging.known.Own() }

// Change commits the intent of a membership change. The reconciler of the current or a later leader completes it.
func (m *manager) Change(ctx context.Context, r roster.Request) error {
	return m.steward.request(ctx, r)
}

// Describe fills in the membership fields of a status report.
func (m *manager) Describe(s *StatusReport) {
	if own := m.Hello(); own.Settled {
		s.Identity = own.Identity.String()
	}
	for _, mismatch := range m.belonging.known.Mismatches() {
		s.Mismatches = append(s.Mismatches, MismatchReport(mismatch))
	}
	s.Misplaced, s.ChangeWaits = m.standings.misplacements(), m.membersReport().Waits
	if m.founder != nil {
		s.Founding = m.founder.waitsFor()
	}
}

// membersReport is what this replica knows.
func (m *manager) membersReport() MembersReport {
	_, leader := m.raft.LeaderWithID()
	report, book := MembersReport{Cluster: m.cfg.ClusterID, Leader: string(leader)}, m.standings.book
	for _, member := range book.Roster().Members {
		at := book.Place(member.ID)
		report.Members = append(report.Members, MemberReport{PeerReport{member.ID, at.Raft, at.HTTP}, member.Voter, member.Doing(), member.Replaces})
		if member.Doing() != "" {
			report.Waits = m.steward.waits.Load().(string)
		}
	}
	slices.SortFunc(report.Members, func(a, b MemberReport) int { return cmp.Compare(a.ID, b.ID) })
	return report
}
