package wire

import (
	"cmp"
	"time"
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
	// Identity tells the cluster from every other one; empty until this node knows it.
	Identity string `json:"identity,omitempty"`
	// Rules is the number of the rule set by which the cluster's outcomes go.
	Rules uint64 `json:"rules,omitempty"`
	// Founding says for what a node with a new folder waits before it is of a cluster; empty if it does not.
	Founding string `json:"founding,omitempty"`
	// Mismatches are the replicas with which this one has no connection, since they do not fit together.
	Mismatches []MismatchReport `json:"mismatches,omitempty"`
	Role       string           `json:"role"`
	Term       uint64           `json:"term"`
	// Joining: the data folder is new, and this node does not vote until a leader has brought it up to date.
	Joining bool `json:"joining"`
	// JoiningFile is the marker of that; it is set while Joining is.
	JoiningFile string `json:"joining_file,omitempty"`
	// TermWait explains why a joining node that does not know the Raft term acknowledges nothing yet.
	TermWait string `json:"term_wait,omitempty"`
	// Leader is the leader's node ID, LeaderHTTP its client port; empty when unknown.
	Leader     string      `json:"leader"`
	LeaderHTTP string      `json:"leader_http"`
	Raft       RaftIndexes `json:"raft"`
	// Round, Root, Index and Time are of the state machine's newest round.
	Round uint64 `json:"round"`
	Root  string `json:"root"`
	Index uint64 `json:"index"`
	Time  int64  `json:"time"`
	// Busy is set while canister code holds up the next round.
	Busy *BusyReport `json:"busy,omitempty"`
	// RootsBegan is the round of the checkpoint that the list of roots began with, at a start or an installation; 0 for none.
	RootsBegan uint64 `json:"roots_began,omitempty"`
	// ClockWarning says what is wrong with this replica's clock or the time of rounds; empty when nothing is. TimeAhead is how far that
	// time is ahead of the clock while it stands still until the clock has caught up.
	ClockWarning string  `json:"clock_warning,omitempty"`
	TimeAhead    float64 `json:"time_ahead_seconds,omitempty"`
	Sessions     uint64  `json:"sessions"`
	// Messages counts those that this process has run.
	Messages    uint64           `json:"messages"`
	Canisters   []CanisterReport `json:"canisters"`
	Checkpoints CheckpointStatus `json:"checkpoints"`
	// CheckpointsTaken counts the checkpoints that this process has taken, Installed those that it was sent by a leader.
	CheckpointsTaken uint64 `json:"checkpoints_taken"`
	Installed        uint64 `json:"installed"`
	// Transfers are the newest checkpoints that went to or from this node, or are on their way, the newest last.
	Transfers []TransferReport `json:"transfers,omitempty"`
	// LeftBehind is what a joining node has set aside, and can still be used: the folder that goes furthest.
	LeftBehind *FolderReport `json:"left_behind,omitempty"`
	// SetAside says where a log is kept that this process could not use, and why; empty when there was none.
	SetAside string       `json:"set_aside,omitempty"`
	Peers    []PeerReport `json:"peers"`
	// MembersIndex is the log entry that made Peers the members. NonVoter and Change say of this node what a MemberReport does.
	MembersIndex uint64 `json:"members_index,omitempty"`
	NonVoter     bool   `json:"non_voter,omitempty"`
	Change       string `json:"change,omitempty"`
	// ChangeWaits is what a leader's change of members waits for. Misplaced says which replicas are looked for where they are not.
	ChangeWaits string   `json:"change_waits,omitempty"`
	Misplaced   []string `json:"misplaced,omitempty"`
	// Program is the version of the program.
	Program string `json:"program,omitempty"`
	// Started is when the process started the node; Restarts counts the replica's restarts inside it.
	// PID is the process.
	PID      int       `json:"pid"`
	Started  time.Time `json:"started"`
	Uptime   float64   `json:"uptime_seconds"`
	Restarts int       `json:"restarts"`
	Tracker  string    `json:"tracker"`
	OptLevel string    `json:"opt_level"`
	DataDir  string    `json:"data_dir"`
	// CertificateExpires is the end of the node's certificate; zero without TLS.
	CertificateExpires time.Time `json:"certificate_expires,omitzero"`
	// AccessWarnings tell of a Raft port without TLS, a certificate near its end, and files of keys that cannot be used.
	AccessWarnings []string `json:"access_warnings,omitempty"`
}

// MismatchReport says why a node and a peer, by the name that it gives itself, are not of one cluster.
type MismatchReport struct {
	Peer   string `json:"peer"`
	Reason string `json:"reason"`
}

// FolderReport is a folder with checkpoints and a log, and the last entry up to which they can be read.
type FolderReport struct {
	Folder string `json:"folder"`
	Term   uint64 `json:"term"`
	Index  uint64 `json:"index"`
}

// Compare says which of two folders goes further: positive for f.
func (f FolderReport) Compare(other FolderReport) int {
	return cmp.Or(cmp.Compare(f.Term, other.Term), cmp.Compare(f.Index, other.Index))
}

// RaftIndexes are Raft's own positions in the log. Applied is what Raft has handed to the state machine, which may not have
// finished it. LastTerm is the term of the last entry.
type RaftIndexes struct {
	Last     uint64 `json:"last"`
	LastTerm uint64 `json:"last_term,omitempty"`
	Commit   uint64 `json:"commit"`
	Applied  uint64 `json:"applied"`
}

// DivergenceReport is a *fsm.DivergedError in JSON.
type DivergenceReport struct {
	Round    uint64 `json:"round"`
	FoundAt  uint64 `json:"found_at"`
	Own      string `json:"own"`
	Attested string `json:"attested"`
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
	// Index and Round are of the newest one: its last log entry and the state's round. Round is 0 when this process has
	// neither taken nor restored it.
	Index uint64 `json:"index"`
	Round uint64 `json:"round"`
	// Bytes is what sending it to a follower that has nothing would take.
	Bytes int64 `json:"bytes"`
	// Taken is when this process finished the newest one that it took; zero if it took none.
	Taken time.Time `json:"taken,omitzero"`
	// Every is the number of rounds between two.
	Every uint64 `json:"every"`
	// Failure is why the last try failed; empty when it did not.
	Failure string `json:"failure,omitempty"`
	// Failed counts the tries of this process that failed.
	Failed uint64 `json:"failed"`
}

// TransferReport describes one checkpoint on its way to or from this node.
type TransferReport struct {
	// Direction is sending or receiving, Peer the other node.
	Direction string `json:"direction"`
	Peer      string `json:"peer"`
	// Index is the checkpoint's last log entry.
	Index uint64 `json:"index"`
	// State is running, done or failed; Reason says why it failed.
	State  string `json:"state"`
	Reason string `json:"reason,omitempty"`
	// Bytes of Total have moved: of what the follower lacks, before compression. Carried is what all messages took, in both
	// directions, after it.
	Bytes   uint64 `json:"bytes"`
	Total   uint64 `json:"total"`
	Carried uint64 `json:"carried"`
	// Pages have moved. Known counts, on the sending side, the pages that the follower had.
	Pages uint64 `json:"pages"`
	Known uint64 `json:"known"`
	// Rate is the mean of Bytes a second, Remaining the seconds that the rest takes at that rate.
	Rate      float64   `json:"rate"`
	Remaining float64   `json:"remaining"`
	Started   time.Time `json:"started"`
	Seconds   float64   `json:"seconds"`
}
