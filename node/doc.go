// Package node runs one replica of a Lockstep cluster. It combines the state machine of package fsm with
// hashicorp/raft, a log, checkpoints, a peer transport and an HTTP API.
//
// [Start] runs a node on a data directory and TCP. [StartOn] runs one in any other environment, such as a simulation.
// Call it in process with [Node.Submit] and [Node.Query], or over HTTP with package client. [Config.Wrap] is the
// place to inject faults.
//
// # The path of a message
//
//	client ► httpapi ► propose ► raft ► raftguard ► the log on disk, and the other replicas
//	                               │ committed
//	                               ▼
//	                          fsm.Machine ► result and root, back to the sender
//	                               │ every CheckpointEvery rounds
//	                               ▼
//	                          checkpointer ► snapshot.Store ► statesync, to followers that lag
//
// A linearizable query waits until a majority has confirmed the leader, and all entries that were committed before it
// arrived are applied. A stale query is answered at once, on any replica.
//
// A failed call is either refused (it did not take effect) or unknown (it may have); see [OutcomeOf]. Only a message
// in a session is safe to resend after an unknown outcome.
//
// # Packages
//
// This package holds configuration, start, stop and supervision. It is built from these packages, none of which imports
// it:
//
//	access                certificates and tokens
//	client                the HTTP client
//	link                  connections and handshakes between replicas
//	logstore              opening the log file, and its structural checks
//	outcall               HTTP outcalls of canisters, and agreement on their responses
//	preflight             reasons to refuse an upgrade, and warnings before a state is too large for one
//	watch                 requests that wait until a query's answer changes
//	internal/wal          the log, term and vote in one file
//	internal/wire         headers, JSON types and outcomes
//	internal/httpapi      the HTTP server
//	internal/propose      batching, round time and read index
//	internal/periodic     the leader's calls of methods under //lockstep:every
//	internal/crashloop    the round in which a replica keeps dying
//	internal/mapping      when a quiet state is mapped from its checkpoint
//	internal/statesync    incremental checkpoint transfer
//	internal/membership   cluster identity, bootstrap and membership changes
//	internal/raftconfig   the Raft configuration, and the rules for changing it
//	internal/datadir      the data directory
//	internal/tcpnet       Raft's transport over link
//	internal/telemetry    metrics, disk monitor, log buffer and traces
//
// # Supervision
//
// A Node has one replica at a time: one run of Raft, on the parts returned by one call of [Ground.Open]. When the
// replica fails, raftguard.Fence first disconnects it from its peers and its state machine. The node then acts on the
// cause:
//
//	the root differs from the leader's           state diverged; evidence is written; never restarted
//	the disk or the state machine fails          state failed; fix the cause and start the node again
//	the audit finds a missed write               state failed, with the canister and the page
//	the log names an unknown rule set            state failed; it needs a newer program
//	its files are deleted or replaced            state failed; start it again with an empty directory
//	a mapped file is truncated or overwritten    state failed; start it again, and it replays its log
//	a leader's checkpoint contradicts the log    the uncommitted tail is truncated; the replica is reopened
//	a leadership transfer is stuck               the replica is reopened after three election timeouts
//	the log is corrupt, or has a gap before it   log and checkpoints are quarantined; the replica is reopened
//	the log lacks a committed entry              likewise, as after its file was replaced by an older copy
//	the leader lacks a committed entry           likewise; the status reports it until that folder is removed
//
// After a quarantine the replica does not vote until a leader has sent it the state. Nor does it serve any call
// while it lacks an entry that it knows to be committed. The replica of a one-node cluster has no such leader, so it
// refuses to start instead.
//
// A diverged or failed node still serves /v1/status, /v1/roots and /v1/states until Stop. A node that was removed
// from the cluster refuses calls until it is added again.
//
// # Corruption
//
//   - A corrupt newest checkpoint is quarantined at the start. The next older one is used: the log reaches back to the
//     oldest.
//   - A newest checkpoint that cannot be read from disk is skipped, and left in place for the next start. The replica
//     does not start unless the log reaches back to an older one.
//   - Corruption in the restored checkpoint is found on first use, or by the verification in the background. It affects
//     no outcome and no new checkpoint. The checkpoint is quarantined, and the replica restarts from another, or from a
//     complete log.
//   - A mapped page that changes after its verification gets the same repair. If a message has read it before, the
//     replicas can diverge.
//   - If a single replica has only quarantined checkpoints, its next start takes back those that are valid again.
//   - Any other corrupt checkpoint is quarantined. All others are then verified, and a new one is taken at once.
//   - The log is quarantined with the checkpoints if none of them connects to it, or none is as new as the last one
//     from a leader. It is also quarantined if its file, the term, the vote or an entry after the checkpoint is
//     corrupt.
//   - A corrupt entry, term or vote that is read only later reaches no state, follower or candidate, and causes the
//     same quarantine. The second time since the node's start, or in a one-node cluster, the state is failed.
//   - A connection with corrupt bytes is closed, and the messages under way are sent again.
//
// # Invariants
//
//   - Each sender gets its own result, or an error with an outcome. None waits after Stop has returned.
//   - The guarantees of package raftguard hold for the log, checkpoints and votes.
//   - A corrupt log entry never reaches Raft, a peer or the state machine.
//   - No Raft message is exchanged with another cluster, and none that was corrupted in transit is read.
//   - A directory with evidence of a divergence serves no calls and takes no part in elections.
//
// # Goroutines
//
// A node runs one supervisor, and a replica one checkpointer, which also maps a quiet state. The other
// packages document their own. Stop ends them all, unless the disk hangs or it returns an [*UnfinishedError].
//
// # Sources
//
// Ongaro, "Consensus: Bridging Theory and Practice" §3 (Raft), §5.1 (compaction), §6.4 (read index).
// raftguard/DEFECTS.md lists the defects of hashicorp/raft.
package node
