package history

import (
	"time"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// Event is one event of a run. kindSpecs lists the fields that each kind uses. The others must be zero, or the event is
// rejected when it is read.
type Event struct {
	// At is when it happened, since the run began: virtual time in a simulation.
	At   time.Duration
	Kind Kind
	// Role is the Raft role of Node. Class is the type of the client call Op, and Outcome is how it ended.
	Role    Role
	Class   Class
	Outcome Outcome
	// Command marks the Invoked and Returned events of a call by the user's command (Header.Command), or by a Go test
	// over HTTP. The checks skip a command's without JudgedCommand, and never rely on a foreign client's use of sessions.
	Command bool
	// Node is the replica that the event happened on or was reported by, from 1; 0 means none. Peer is another replica,
	// such as the sender of a checkpoint or the candidate of a vote.
	Node, Peer uint8
	// Slot is the position of a message in its round, from 0. In a Judged event it is the number of the property.
	Slot uint32
	// Client is the number of a client, from 0.
	Client uint32
	// Fault is the number of a fault in the plan, from 1.
	Fault uint32
	// Op identifies a client's call, from 1. It links an Invoked event to its Returned event, of which there is at most
	// one.
	Op uint64
	// Term, Index and Round are as in Raft and in the state machine. To is the last index of a range that begins at Index.
	Term, Index, To, Round uint64
	// Ran is the round in which a message was first executed. In an Executed event it equals Round, unless the message
	// is a duplicate that got its earlier result. It is 0 for a message that did not run, because the state machine
	// refused it, its session had expired, or its sequence number was stale.
	Ran uint64
	// Session and Sequence are the message's client session and its sequence number in that session. Both are 0 for a
	// message outside any session.
	Session, Sequence uint64
	// Count is how many messages or operations a fault has hit, the bytes of a checkpoint, or the value of a gauge.
	Count uint64
	// Root is the state's root after Round.
	Root pagetrie.Hash
	// Digest is a hash of the log entry at Index, of a reply, or of a checkpoint's files. 0 means unknown, and is never
	// compared. It is 0 in the answer to a resent message whose original reply had been discarded.
	Digest Digest
	// Text is human-readable unless the kind defines a format. It is at most MaxText bytes.
	Text string
	// Caller is the principal that makes a call, as text; "" is the anonymous principal.
	Caller string
	// Data is the argument in an Invoked event, the reply in a Returned or Executed event, and the expected reply in a
	// Modeled event.
	Data Value
}

// MaxText bounds Event.Text. A Recorder shortens a longer one.
const MaxText = 4096

// Kind is the type of an event.
type Kind uint8

// The kinds of events.
const (
	// FaultBegin and FaultEnd delimit a fault of the plan; Text is its plan line. In FaultEnd, Count is how often the
	// fault had an effect.
	FaultBegin Kind = iota + 1
	FaultEnd
	// Healed starts the final, fault-free phase of the run, in which all stopped nodes are restarted.
	Healed
	// Ended is the last event. If the run ended before its plan did, Text says why, and the verdict cannot be "agreed".
	Ended
	// Mark records that a rarely executed code path was reached. Text is its MarkName.
	Mark
	// Note is a free-form remark.
	Note

	// Started records that a node started from its state on disk. Index, Term, Round and Root describe its newest
	// checkpoint (zero if none), To is its last log index, and Text is its options.
	Started
	// Stopped records that a node stopped; Text says why. Crashed records that a fault killed it.
	Stopped
	Crashed
	// Panicked records an unexpected panic. Diverged records that a node's Root differs from the one attested by the
	// leader or, without a Root, that its live memory differs from its state. Stuck records that a node, or the run if
	// Node is 0, is active but makes no progress.
	Panicked
	Diverged
	Stuck
	// RoleChanged records that a node took a Role in a Term. Voted records a vote for Peer in a Term.
	RoleChanged
	Voted
	// Appended records that a node wrote the entry at Index to its log. Truncated records that it deleted the entries
	// Index to To from the end of its log, and Compacted that it deleted them from the beginning.
	Appended
	Truncated
	Compacted
	// Committed is an entry that a node learnt to be committed.
	Committed
	// Applied is a round that a node has applied. Executed is one message of it, with the digest of its reply. For a
	// signed request, its Text may be the result's status. If a message has no session, Op may name its call, and Data
	// hold its reply.
	Applied
	Executed
	// Published records that a checkpoint became visible on a node's disk. CheckpointRefused records that the node
	// refused to write or use one; Text says why. Damaged records that the harness corrupted the checkpoint at Index.
	// Index is 0 if it corrupted the node's log, all its data, or a part of a checkpoint that is verified only when
	// read. CheckpointUnread records a disk error (Text) while a starting node read a checkpoint, which may be intact
	// and is left in place.
	Published
	CheckpointRefused
	CheckpointUnread
	Damaged
	// InstallSent records that a node began reading a checkpoint to send to Peer; Sequence numbers such streams from 1.
	// InstallBegin records that one began arriving from Peer, with Sequence if known. Installed records that a running
	// node replaced its state with a checkpoint, and InstallFailed that it did not.
	InstallSent
	InstallBegin
	Installed
	InstallFailed
	// Configured records a membership. Text is the comma-separated numbers of the voters.
	Configured
	// Gauge is a resource's size: Text is its name, Count its size.
	Gauge
	// Audited records the account totals of a canister of the bank workload after Round (see check.Books). Text is the
	// canister's name followed by space-separated name=number pairs. Count is 1 for the final audit, when all in-flight
	// calls have had time to arrive.
	Audited

	// Invoked records the start of a client call to Node (0 means any). Text is the method.
	Invoked
	// Returned records the end of a call. Text is the AnswerText or the error. If the outcome is OK, Round is the round
	// in which the message first ran or whose state the query read, Index is the log index of the round that answered,
	// and Root is the state root after it. Session, if recorded, is the session that the call opened.
	Returned

	// Judged records the result so far for one property of the user's application, identified by Slot. It replaces
	// earlier events with that Slot. Text begins with the property's name. Outcome is OK if the property was true in
	// all of Count answers, Refused if it was false after Round, and Unknown if it is undecided.
	Judged

	// CommandEnded records the end of the user's test command (Header.Command). Count is the number of its calls that
	// were answered. Outcome is OK if it passed under faults, Refused if it failed, and Unknown if it tested nothing or
	// was stopped.
	CommandEnded

	// CyclesCounted records a node's sums of cycles after Round. Text is "minted=N burned=N balances=N in_flight=N".
	CyclesCounted

	// Followed records that a node acknowledged a request of Peer, the leader of a Term, for the first time since it
	// opened its stores.
	Followed

	// BackupRefused records that a backup of Round was transferred completely, but cannot be restored; Text says why.
	BackupRefused
	// RolledBack records that every replica's data was replaced by the backup that call Op returned, of Round at Index
	// with Root. Later rounds are gone, and the numbers of rounds, entries and terms are used again. All replicas are
	// down, and no call is in flight.
	RolledBack

	// WriteLost records that a power loss has taken data that the node had stored, or has corrupted it; Text says what.
	WriteLost

	// Inspected records a node's answer to an operator's or a browser's request. Text begins with the name of the
	// inspection. Outcome is OK if the answer is consistent in itself; it may then show a Root for Round. Outcome is
	// Refused if the answer is wrong, and Unknown if no such inspection was answered in the whole run.
	Inspected

	// Logged is a line that a client of a Go test (Header.Test) has logged.
	Logged
	// Asserted records the result of a Go test's own code. Outcome is OK if it passed with Count answered calls,
	// Refused if an assertion of Client failed, and Unknown if it is undecided; Text says why.
	Asserted
	// Modeled records the result of a Go test's model (Header.Model). Outcome is OK if Count replies were as it
	// expected, and Unknown if it could not judge them. Outcome is Refused for a wrong reply: Text describes it, Op is
	// its call if known, Round and Slot are its place in the log, and Data may hold the expected reply.
	Modeled

	// SyncChecked records the result of comparing the replicas' steps with the data that they have synced. Count is the
	// number of steps so far. Outcome is OK at the end of a run in which all held. It is Refused for the first step of
	// a Node that relied on unsynced data; Text describes it.
	SyncChecked
	// RuleChecked is like SyncChecked, for the rules on votes, linearizable reads and diverged replicas.
	RuleChecked
)

// Role is a replica's Raft role.
type Role uint8

// The roles.
const (
	Follower Role = iota + 1
	Candidate
	Leader
)

// Class is the kind of a client's call.
type Class uint8

// The classes of calls.
const (
	// Update runs in a round.
	Update Class = iota + 1
	// Query is a linearizable query: it reads the state after Round.
	Query
	// StaleQuery reads the state after Round, which may be outdated.
	StaleQuery
)

// Outcome is how a call ended.
type Outcome uint8

// The outcomes. A call that never returned counts as Unknown.
const (
	// OK means that the call has a result, even if that is a reject or a trap.
	OK Outcome = iota + 1
	// Refused means that the call did not take effect and never will.
	Refused
	// Unknown means that the call may have taken effect, or may still do so.
	Unknown
)

// Digest is the first 8 bytes of a SHA-256 hash. 0 means unknown.
type Digest uint64

// Header is the first line of a history. It holds the run parameters that the checkers need.
type Header struct {
	// Format is 2, or 1 in a history without arguments, replies and the events of Go tests. A Recorder writes format 2
	// unless Format is 1.
	Format int `json:"format"`
	// Replicas is the number of replicas, Seed is the plan's seed, and Plan is the digest of the plan's text.
	Replicas int    `json:"replicas"`
	Seed     uint64 `json:"seed"`
	Plan     Digest `json:"plan"`
	// Layer is "sim" for a simulation or "real" for real processes. Program is the version or commit of the program
	// that made the run.
	Layer   string `json:"layer"`
	Program string `json:"program,omitempty"`
	// Canisters lists the canisters that clients call, if the name of the plan's workload does not imply them.
	Canisters []string `json:"canisters,omitempty"`
	// Command is the user's command that ran against the cluster, if any.
	Command string `json:"command,omitempty"`
	// Test is the name of the Go test whose code ran as the clients, if any. Model reports whether that test has a model
	// that judges the replies.
	Test  string `json:"test,omitempty"`
	Model bool   `json:"model,omitempty"`
	// MayStall and MayLose report whether the plan allows a correct cluster to stall or to lose data.
	MayStall bool `json:"may_stall,omitempty"`
	MayLose  bool `json:"may_lose,omitempty"`
	// Excused lists the replicas that the plan may damage beyond repair, and that therefore need not be running at the
	// end.
	Excused []int `json:"excused,omitempty"`
	// Rerun and Shrink are the commands that repeat the run and that reduce its plan.
	Rerun  string `json:"rerun,omitempty"`
	Shrink string `json:"shrink,omitempty"`
	// GoMethods maps the methods of the user's Go packages, as in "shop.get_id", to their names in the source. It
	// lacks the properties.
	GoMethods map[string]string `json:"go_methods,omitempty"`
	// Parameters are further settings of the run, which reports display in this order. With "calls" set to
	// "generated", the run chose its own calls, and is undecided if they all returned errors.
	Parameters []Parameter `json:"parameters,omitempty"`
}

// Parameter is a name and value for display.
type Parameter struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// DefectNote begins the Text of a Note by which a replica reports a defect of the user's application, after Round.
const DefectNote = "defect: "

// InSupersededPages ends the Text of a Damaged event if the corruption lies only in pages that later layers of the
// checkpoint have replaced. The checkpoint is corrupt, but a stream of it leaves those pages out.
const InSupersededPages = ", in superseded pages"
