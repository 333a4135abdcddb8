package node

import (
	"encoding/hex"
	"errors"
	"os"
	"strconv"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/hostlimit"
	"github.com/lockstep-raft/lockstep/node/internal/datadir"
	"github.com/lockstep-raft/lockstep/node/preflight"
)

// Status returns the node's current status. It works in every state.
func (n *Node) Status() StatusReport {
	n.mu.Lock()
	r, state, reason, restarts, quarantined, held := n.replica, n.state, n.reason, n.restarts, n.quarantined, n.extent
	corruption := n.corruption
	n.mu.Unlock()
	s := StatusReport{
		Node:             n.cfg.ID,
		Cluster:          n.cfg.ClusterID,
		State:            state,
		Role:             "stopped",
		Canisters:        []CanisterReport{},
		Started:          n.started,
		Uptime:           time.Since(n.started).Seconds(),
		Restarts:         restarts,
		PID:              os.Getpid(),
		Messages:         n.metrics.MessagesRun.Load(),
		RoundsApplied:    n.metrics.RoundsRun.Load(),
		ApplySeconds:     time.Duration(n.metrics.ApplyNanoseconds.Load()).Seconds(),
		CheckpointsTaken: n.metrics.CheckpointsTaken.Load(),
		Installed:        n.metrics.CheckpointsInstalled.Load(),
		Corruption:       corruption,
		CrashLoop:        n.crashLoop.Load().Report(),
		SetAside:         quarantined,
		Transfers:        n.transfers.Reports(),
		Tracker:          string(n.cfg.Tracker),
		OptLevel:         string(n.cfg.OptLevel),
		DataDir:          n.cfg.DataDir,
		DiskWarning:      n.disk.Warning(),
	}
	s.Program = ownVersion()
	s.NewestRules = uint64(fsm.NewestRules)
	self, _ := n.peers.Roster().Find(n.cfg.ID)
	s.NonVoter, s.Change, s.MembersIndex = !self.Voter, self.Doing(), n.peers.Roster().Index
	if err := n.peers.Removal(); err != nil && state == StateRunning {
		s.State, reason = StateRemoved, err
	}
	for _, p := range n.peers.Members() {
		s.Peers = append(s.Peers, PeerReport(p))
	}
	describeAccess(&s, n)
	if n.dir != nil {
		s.LostCommits = datadir.LostCommits(n.dir.Path)
	}
	if reason != nil {
		s.Reason = reason.Error()
	}
	if diverged, ok := errors.AsType[*fsm.DivergedError](reason); ok {
		s.Divergence = &DivergenceReport{
			Round:    uint64(diverged.Round),
			FoundAt:  uint64(diverged.FoundAt),
			Own:      diverged.Own.String(),
			Attested: diverged.Attested.String(),
		}
	}
	if m := n.machine(); m != nil {
		status := m.Status()
		describeMachine(&s, status)
		if r != nil && n.cfg.DataDir != "" { // a simulation must not ask the host
			describeUpgrades(&s, &r.upgradeSizes, &status)
		}
		s.Busy, s.SlowQueries = m.timer.busy(status.Running), m.queries.slow()
		s.Optimizing = m.optimizingFor()
	}
	if r != nil {
		describeReplica(&s, r)
	} else {
		s.Raft.Last, s.Raft.LastTerm = held.Index, held.Term
	}
	return s
}

func describeMachine(s *StatusReport, m fsm.MachineStatus) {
	s.Round, s.Root, s.Index = uint64(m.Round), hex.EncodeToString(m.Root[:]), m.Index
	s.Time, s.Sessions, s.RootsBegan, s.Rules = m.Time, m.Sessions, uint64(m.RootsBegan), uint64(m.Rules)
	for _, c := range m.Canisters {
		s.Canisters = append(s.Canisters, CanisterReport{
			ID:          uint64(c.ID),
			Name:        c.Name,
			Module:      hex.EncodeToString(c.Module[:]),
			MemoryBytes: c.MemoryBytes,
			PagesUsed:   c.PagesUsed,
			Life:        c.Life.String(),
			Version:     c.Version,
			Queued:      c.Queued,
			Outstanding: c.Outstanding,
			Timer:       c.Timer,
			Heartbeat:   c.Heartbeat,
		})
	}
}

// describeUpgrades completes the canisters that describeMachine has listed for m.
func describeUpgrades(s *StatusReport, sizes *preflight.SizeMonitor, m *fsm.MachineStatus) {
	for i, c := range m.Canisters {
		report := &s.Canisters[i]
		report.UpgradeWarning = sizes.Warning(c.ID)
		report.UpgradeBytes = sizes.Peak(m, c)
		if report.UpgradeBytes > 0 && s.MemoryLimit == 0 {
			s.MemoryLimit = hostlimit.AllowedMemory(1)
		}
	}
}

func describeReplica(s *StatusReport, r *replica) {
	_, leader := r.raft.LeaderWithID()
	peer, _ := r.peers.Peer(string(leader))
	s.Role, s.Term = roleName(r.raft.State()), r.raft.CurrentTerm()
	s.Leader, s.LeaderHTTP = string(leader), peer.HTTP
	s.Raft = RaftIndexes{Last: r.raft.LastIndex(), Commit: r.raft.CommitIndex(), Applied: r.raft.AppliedIndex()}
	s.Raft.LastTerm = lastTerm(r.raft.Stats())
	committed := r.guards.CommittedAtStart()
	s.Raft.CommitAtStart, s.Raft.CommitTermAtStart = committed.Index, committed.Term
	ahead, warning := r.clocks.Warning(s.Time)
	if ahead > 0 {
		warning += r.refusedAgents()
	}
	s.ClockWarning, s.TimeAhead = warning, ahead.Seconds()
	s.Checkpoints = r.checkpointer.status()
	s.OutdatedWriters = r.checkpointer.hold.outdated(fsm.Rules(s.Rules))
	s.Joining, _ = r.guards.Joining()
	r.members.Describe(s)
	if s.Joining {
		s.JoiningFile, s.LeftBehind = r.parts.Marker.String(), r.leftover()
		s.TermWait = r.guards.TermWait()
	}
}

func roleName(s raft.RaftState) string {
	switch s {
	case raft.Leader:
		return "leader"
	case raft.Candidate:
		return "candidate"
	case raft.Follower:
		return "follower"
	}
	return "stopped"
}

// lastTerm returns the term of a replica's last entry, in its log or its newest checkpoint.
func lastTerm(stats map[string]string) (term uint64) {
	for _, name := range []string{"last_log_term", "last_snapshot_term"} {
		one, _ := strconv.ParseUint(stats[name], 10, 64) // raft writes a number
		term = max(term, one)
	}
	return term
}
