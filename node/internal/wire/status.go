package wire

import (
	"cmp"
	"time"

	"github.com/lockstep-raft/lockstep/node/preflight"
)

// StatusReport is the body of /v1/status.
type StatusReport struct {
	Node    string `json:"node"`
	Cluster string `json:"cluster"`
	State   State  `json:"state"`
	// Reason says why the node is not running.
	Reason string `json:"reason,omitempty"`
	// Divergence is set in the state diverged.
	Divergence *DivergenceReport `json:"divergence,omitempty"`
	// CrashLoop is set if the replica has died repeatedly in a round that it has still to finish.
	CrashLoop *CrashLoopReport `json:"crash_loop,omitempty"`
	// Identity is the cluster identity. It is empty until the replica knows that it is final.
	Identity string `json:"identity,omitempty"`
	// Origin is the provisional cluster identity of a replica restored from a backup, until Identity is known. The
	// later Identity has the same second half.
	Origin string `json:"origin,omitempty"`
	// Restored reports whether the cluster began with a restore or an import.
	Restored bool `json:"restored,omitempty"`
	// Rules is the number of the active rule set.
	Rules uint64 `json:"rules,omitempty"`
	// NewestRules is the newest rule set that the replica's program knows. Releases up to 0.11.0 leave it out.
	NewestRules uint64 `json:"newest_rules,omitempty"`
	// Founding is the reason why a new node has not yet bootstrapped or joined a cluster, or empty.
	Founding string `json:"founding,omitempty"`
	// Mismatches lists the peers whose handshake fails.
	Mismatches []MismatchReport `json:"mismatches,omitempty"`
	Role       string           `json:"role"`
	Term       uint64           `json:"term"`
	// Joining: the data folder is new, and this node does not vote until a leader has brought it up to date.
	Joining bool `json:"joining"`
	// JoiningFile is the path of the marker file while Joining is set.
	JoiningFile string `json:"joining_file,omitempty"`
	// TermWait is set while a node that started with empty stores has not learned the Raft term from the other voters,
	// and so acknowledges nothing. It says what the node is waiting for.
	TermWait string `json:"term_wait,omitempty"`
	// Leader is the leader's node ID, LeaderHTTP its client port; empty when unknown.
	Leader     string      `json:"leader"`
	LeaderHTTP string      `json:"leader_http"`
	Raft       RaftIndexes `json:"raft"`
	// Round is the newest round that the state machine has applied. Root is the state root after it, Index its log
	// index, and Time its time.
	Round uint64 `json:"round"`
	Root  string `json:"root"`
	Index uint64 `json:"index"`
	Time  int64  `json:"time"`
	// Busy is set while canister code holds up the next round.
	Busy *BusyReport `json:"busy,omitempty"`
	// SlowQueries are the methods of queries that have been running for half a second. They hold up no round.
	SlowQueries []string `json:"slow_queries,omitempty"`
	// Optimizing names the canisters whose upgrade waits for the optimizing compiler. That holds up no round.
	Optimizing []string `json:"optimizing,omitempty"`
	// RootsBegan is the first round for which this replica can list roots, if it started from a checkpoint: the round
	// of that checkpoint. Otherwise it is 0.
	RootsBegan uint64 `json:"roots_began,omitempty"`
	// ClockWarning describes a problem with the local clock or with the time of rounds. TimeAhead is how many seconds
	// the time of rounds is ahead of the local clock; that time stands still until the clock catches up.
	ClockWarning string  `json:"clock_warning,omitempty"`
	TimeAhead    float64 `json:"time_ahead_seconds,omitempty"`
	// DiskWarning is set while writes of the log are slow or hang.
	DiskWarning string `json:"disk_warning,omitempty"`
	// MemoryLimit is the least of GOMEMLIMIT and the memory of the cgroup and the host, in bytes. It is set only if a
	// canister has UpgradeBytes.
	MemoryLimit uint64 `json:"memory_limit_bytes,omitempty"`
	Sessions    uint64 `json:"sessions"`
	// RoundsApplied counts the rounds that this process has applied, and ApplySeconds is the time that they have taken.
	RoundsApplied uint64  `json:"rounds_applied,omitempty"`
	ApplySeconds  float64 `json:"apply_seconds,omitempty"`
	// Messages counts the messages that this process has applied.
	Messages    uint64           `json:"messages"`
	Canisters   []CanisterReport `json:"canisters"`
	Checkpoints CheckpointStatus `json:"checkpoints"`
	// CheckpointsTaken counts the checkpoints that this process has taken, and Installed those that it has received
	// from a leader.
	CheckpointsTaken uint64 `json:"checkpoints_taken"`
	Installed        uint64 `json:"installed"`
	// Transfers lists recent and running checkpoint transfers, oldest first.
	Transfers []TransferReport `json:"transfers,omitempty"`
	// LeftBehind describes the most up-to-date data that a joining node has in quarantine, which an operator may still
	// need for a recovery.
	LeftBehind *FolderReport `json:"left_behind,omitempty"`
	// LostCommits lists the quarantined logs with committed entries that the cluster no longer has. Each is reported
	// until its folder is removed.
	LostCommits []LostCommitReport `json:"lost_commits,omitempty"`
	// OutdatedWriters lists the writers of archives that cannot read the cluster's rounds.
	OutdatedWriters []WriterReport `json:"outdated_writers,omitempty"`
	// Corruption is the newest corruption of a restored checkpoint for which this process has restarted the replica.
	Corruption string `json:"corruption,omitempty"`
	// SetAside is the new path of the log and the reason, if this process has quarantined a log. Otherwise it is empty.
	SetAside string       `json:"set_aside,omitempty"`
	Peers    []PeerReport `json:"peers"`
	// MembersIndex is the log index of the Raft configuration that Peers shows. NonVoter and Change describe this node;
	// see MemberReport.
	MembersIndex uint64 `json:"members_index,omitempty"`
	NonVoter     bool   `json:"non_voter,omitempty"`
	Change       string `json:"change,omitempty"`
	// ChangeWaits is the reason why the leader's membership change is blocked. Misplaced lists replicas that are
	// dialed at a wrong address.
	ChangeWaits string   `json:"change_waits,omitempty"`
	Misplaced   []string `json:"misplaced,omitempty"`
	// Program is the version of the program.
	Program string `json:"program,omitempty"`
	// PID is the process ID, and Started the node's start time. Restarts counts the replica's restarts since then.
	PID      int       `json:"pid"`
	Started  time.Time `json:"started"`
	Uptime   float64   `json:"uptime_seconds"`
	Restarts int       `json:"restarts"`
	Tracker  string    `json:"tracker"`
	OptLevel string    `json:"opt_level"`
	DataDir  string    `json:"data_dir"`
	// CertificateExpires is when the node's certificate expires; zero without TLS.
	CertificateExpires time.Time `json:"certificate_expires,omitzero"`
	// AccessWarnings reports a Raft port without TLS, an expiring certificate, and unusable key files.
	AccessWarnings []string `json:"access_warnings,omitempty"`
}

// MismatchReport says why the handshake with a peer fails. Peer is the ID that it claims.
type MismatchReport struct {
	Peer   string `json:"peer"`
	Reason string `json:"reason"`
}

// LostCommitReport describes a log that was quarantined because a leader contradicted its committed entries.
type LostCommitReport struct {
	// Folder holds the log and its checkpoints.
	Folder string `json:"folder"`
	// Reason names the leader and the entries.
	Reason string `json:"reason"`
}

// WriterReport describes the writer of an archive.
type WriterReport struct {
	// Host is the address from which its requests come.
	Host string `json:"host"`
	// Rules is the newest rule set that it can read.
	Rules uint64 `json:"rules"`
	// After is the log index at which its archive ends.
	After uint64 `json:"after"`
}

// FolderReport names a folder that holds checkpoints and a log. Term and Index identify the last log entry that can be
// recovered from it.
type FolderReport struct {
	Folder string `json:"folder"`
	Term   uint64 `json:"term"`
	Index  uint64 `json:"index"`
}

// Compare orders reports by term, then index. The result is positive if f is more up to date.
func (f FolderReport) Compare(other FolderReport) int {
	return cmp.Or(cmp.Compare(f.Term, other.Term), cmp.Compare(f.Index, other.Index))
}

// RaftIndexes holds Raft's own log positions. Applied is the last entry that Raft has passed to the state machine,
// which may not have finished it. LastTerm is the term of the last entry.
type RaftIndexes struct {
	Last     uint64 `json:"last"`
	LastTerm uint64 `json:"last_term,omitempty"`
	Commit   uint64 `json:"commit"`
	Applied  uint64 `json:"applied"`
	// CommitAtStart is the newest entry that the replica knew to be committed when it started. Until Commit has reached
	// it, the current leader is not known to have that entry.
	CommitAtStart uint64 `json:"commit_at_start,omitempty"`
	// CommitTermAtStart is the term of that entry.
	CommitTermAtStart uint64 `json:"commit_term_at_start,omitempty"`
}

// DivergenceReport is a *fsm.DivergedError in JSON.
type DivergenceReport struct {
	Round    uint64 `json:"round"`
	FoundAt  uint64 `json:"found_at"`
	Own      string `json:"own"`
	Attested string `json:"attested"`
}

// CrashLoopReport describes a round in which a replica's process keeps dying, usually for lack of memory.
type CrashLoopReport struct {
	Round  uint64 `json:"round"`
	Deaths int    `json:"deaths"`
	// Calls names the round's messages, such as "bank.Deposit" or "upgrade of bank".
	Calls []string `json:"calls"`
}

// CanisterReport is one canister in a StatusReport.
type CanisterReport struct {
	ID          uint64 `json:"id"`
	Name        string `json:"name"`
	Module      string `json:"module"`
	MemoryBytes uint64 `json:"memory_bytes"`
	PagesUsed   int    `json:"pages_used"`
	// Life is running, stopping or stopped.
	Life    string `json:"life"`
	Version uint64 `json:"version"`
	// Queued counts the calls and responses that wait for the canister, Outstanding its own calls without a response.
	Queued      int `json:"queued"`
	Outstanding int `json:"outstanding"`
	// Timer is when the global timer is due, in nanoseconds since 1970. Heartbeat reports whether the module has one.
	Timer     uint64 `json:"timer,omitempty"`
	Heartbeat bool   `json:"heartbeat,omitempty"`
	// UpgradeWarning is set if an upgrade of this Go package may need half of a limit or more. It is an estimate.
	UpgradeWarning string `json:"upgrade_warning,omitempty"`
	// UpgradeBytes estimates the memory that the replica needs to upgrade this Go package. It is 0 for a small one.
	UpgradeBytes uint64 `json:"upgrade_bytes,omitempty"`
}

// PeerReport is one peer in a StatusReport.
type PeerReport struct {
	ID   string `json:"id"`
	Raft string `json:"raft"`
	HTTP string `json:"http"`
}

// BusyReport describes a replica that has been applying rounds without a pause for at least half a second, and is
// running canister code now.
type BusyReport struct {
	// Methods are the running executions, as in fsm.MachineStatus.Running.
	Methods []string `json:"methods"`
	// Seconds is how long the current round has been running.
	Seconds float64 `json:"seconds"`
}

// CheckpointStatus describes the checkpoints of a node.
type CheckpointStatus struct {
	// Count is the number of complete checkpoints on disk.
	Count int `json:"count"`
	// Index and Round identify the newest checkpoint. Round is 0 if this process has neither taken nor restored it.
	Index uint64 `json:"index"`
	Round uint64 `json:"round"`
	// Bytes is the size of a full transfer of the newest checkpoint.
	Bytes int64 `json:"bytes"`
	// Taken is when this process last finished taking a checkpoint; zero if it has taken none.
	Taken time.Time `json:"taken,omitzero"`
	// Every is the number of rounds between checkpoints.
	Every uint64 `json:"every"`
	// Failure is the error of the last attempt, or empty.
	Failure string `json:"failure,omitempty"`
	// Failed counts this process's failed attempts.
	Failed uint64 `json:"failed"`
}

// TransferReport describes a checkpoint transfer to or from this node.
type TransferReport struct {
	// Direction is sending or receiving, Peer the other node.
	Direction string `json:"direction"`
	Peer      string `json:"peer"`
	// Index is the checkpoint's last log entry.
	Index uint64 `json:"index"`
	// State is running, done or failed; Reason says why it failed.
	State  string `json:"state"`
	Reason string `json:"reason,omitempty"`
	// Total is the uncompressed size of the data to transfer, and Bytes how much of it is done. Carried is the traffic
	// in both directions, after compression.
	Bytes   uint64 `json:"bytes"`
	Total   uint64 `json:"total"`
	Carried uint64 `json:"carried"`
	// Pages counts the transferred pages. Known, on the sender, counts those that the follower already had.
	Pages uint64 `json:"pages"`
	Known uint64 `json:"known"`
	// Rate is the mean in bytes per second, and Remaining the estimated seconds left.
	Rate      float64   `json:"rate"`
	Remaining float64   `json:"remaining"`
	Started   time.Time `json:"started"`
	Seconds   float64   `json:"seconds"`
}

// UpgradeMemory returns the replica's figures for an upgrade of the named program.
func (s *StatusReport) UpgradeMemory(name string) preflight.Memory {
	m := preflight.Memory{Replica: s.Node, Limit: s.MemoryLimit}
	for _, c := range s.Canisters {
		if c.Name == name {
			m.Upgrade, m.Program = c.UpgradeBytes, c.MemoryBytes
		}
	}
	return m
}
