// Package raftguard works around known defects of hashicorp/raft without modifying it. It wraps the stores, the
// transport and the state machine that a program passes to raft. It needs only hashicorp/raft and the standard library,
// and no cgo. It cannot detect bugs in the state machine, corruption inside a snapshot, or corruption that happened
// before Adopt added checksums to the stores.
//
//	others ──► Transport ──► transport ─────────────► raft ──► fence ──► Config.FSM
//	                         turn, heartbeats,         │ │
//	                         old snapshots, votes      │ └─► startSnapshots ──► Config.Snapshots
//	                                                   ▼
//	                         joiningLog ► logCache ► guardedLog ► Config.Logs:   CheckedLog ► your store
//	                                                guardedStable ► Config.Stable: CheckedStable ► your store
//
// # Defects
//
// These are the defects of hashicorp/raft 1.7.3. Numbers are issues of github.com/hashicorp/raft.
// The reproductions are run by Lockstep's command cluster.
//
//	A corrupt newest checkpoint makes raft panic at the start, since the log entries before it are deleted.
//		guard: Raft starts only from a checkpoint that the log continues without a gap. The log reaches back to the oldest one.
//		issue: #85
//		shown by: cluster chaos --plant raft-bad-checkpoint-panic
//	The stream of a refused snapshot is read as the next message, and the leader never gets the answer. Version 1.7.3 does so only for a foreign protocol version.
//		guard: The stream of a refused snapshot is read to its end. Lockstep sends snapshots on a connection of their own.
//		issue: #212
//		shown by: cluster chaos --plant raft-unread-snapshot
//	A leader whose disk hangs stays leader, and nothing is written any more.
//		guard: After three election time-outs the leader falls silent, so that another one is elected.
//		issue: #503
//		shown by: cluster chaos --plant raft-hung-store
//	A store error leaves the log in memory ahead of the log on disk.
//		guard: The first storage error ends the replica before raft can go on.
//		issue: #612
//		shown by: cluster chaos --plant raft-store-error-wedge
//	A checkpoint that contradicts the log is installed again and again.
//		guard: The contradicted, uncommitted entries are cut off and the replica opens again.
//		issue: #697
//		shown by: cluster chaos --plant raft-install-livelock --runs 20
//	A checkpoint that arrives late rolls the state machine back.
//		guard: A checkpoint at or below what was applied changes nothing.
//		shown by: cluster chaos --plant raft-stale-install --runs 20
//	After one lost response, raft stops reading a pipeline but keeps writing to it. The pipeline blocks, and the follower receives no more entries.
//		guard: The guard keeps reading the pipeline's responses.
//		shown by: cluster chaos --plant raft-pipeline-wedge --runs 20
//	Heartbeats change the term outside raft's main goroutine. An old leader then writes entries in the new leader's term: replicas can commit different values.
//		guard: Raft handles heartbeats only on its main goroutine.
//		issue: #695
//		shown by: cluster chaos --plant raft-heartbeat-term --runs 20
//	A candidate that receives a checkpoint records the leader but stays a candidate. It then refuses every vote request.
//		guard: The guard makes it a follower without a leader before it handles a vote request.
//	If a follower's checkpoint is newer than the leader knows, the leader resends its older checkpoint forever.
//		guard: Entries that the checkpoint covers are skipped.
//	A second transfer of leadership to a silent peer waits forever, and the leader refuses every round, in later terms too.
//		guard: After three election time-outs the replica starts again.
//		issue: #696
//		shown by: cluster chaos --plant raft-transfer-wedge --runs 20
//	A snapshot's folder is renamed before it is synced. After a power failure its files are gone, and the log entries before it are deleted.
//		guard: Not in raftguard: the snapshot store must sync a snapshot before it names it, as Lockstep's does.
//		issue: #744
//		shown by: cluster chaos --plant raft-unsynced-snapshot
//	A follower commits up to its own last entry, not the request's, and applies a deposed leader's entry.
//		guard: A request's commit index is limited to its last entry.
//		shown by: cluster chaos --plant raft-stale-commit --runs 20
//	A replica that has lost its stores has lost its term too. A deposed leader can commit through it.
//		guard: Quarantine keeps a readable term. Otherwise the replica first asks a majority of the other voters.
//		shown by: cluster chaos --plant raft-forgotten-term --runs 20
//	Responses sent before a read began can confirm leadership for that read.
//		guard: Only responses to requests sent after the read began count.
//	A crash between the two writes of a vote leaves it with an earlier candidate, who is then granted it even with a stale log.
//		guard: A vote from before a restart is not repeated.
//	When a member's address changes, the leader overwrites its record of that member while replication reads it without the lock.
//		guard: None: only a change to raft removes this data race.
//		issue: #681
//
// # How to adopt it
//
// Call NewRaft instead of raft.NewRaft, one replica at a time, with the stores that the replica has. To go back to plain
// raft, stop a replica and call Release on its stores. Both rewrite the log once: see Adopt. After a replica has started
// with empty stores, wait until Guards.Joining reports false before you empty the next one.
//
// A program that needs more control takes the steps of NewRaft itself:
//
//  1. Call Adopt. Then put CheckedLog and CheckedStable around your stores, below everything else. They detect
//     corruption.
//  2. Write a Marker, such as a file next to the stores. It must report Joining before the empty stores are created. It
//     keeps a replica that has lost its disk from electing a leader that lacks acknowledged entries. Without a Marker,
//     never start a replica of a cluster with empty stores. Set Config.Voters too. When you replace corrupt stores,
//     carry the term over with KnownTerm and RestoreTerm.
//  3. Call Open with the stores, the transport and the state machine. Put nothing between Open and raft: layers of your
//     own go below. The snapshot store must have a snapshot on disk before it lists it (#744 above).
//  4. Call Guards.Bootstrap instead of raft.BootstrapCluster, and Guards.Start instead of raft.NewRaft.
//  5. Pass each future from raft.Apply to Guards.Applied once it has completed.
//  6. Before a linearizable read from the leader's state, wait until the state machine has applied the entry that
//     Guards.ReadIndex names.
//  7. Wait for Fence.Stopped. Then call Guards.Shutdown and Guards.Close, close the stores, and check Fence.Err. After
//     a *ReopenError open the replica again, with that error as Config.After. After an error that IsLoss recognises,
//     begin with empty stores and a strict Marker. Otherwise an operator must fix the disk first.
//
// The guards send only raft's own messages: replicas with and without them can be in one cluster.
//
// # Invariants
//
//   - After the first error of a store, no connection carries a byte and nothing reaches the state machine (Fence).
//     The stored term and vote no longer change.
//   - The log has no gap, and nothing in it contradicts the newest snapshot. It reaches back to the oldest snapshot
//     kept. It holds the newest snapshot's entry, or begins after that entry and still reports its term
//     (guardedLog.GetLog).
//   - A snapshot from a leader never takes the state machine back (installGuard).
//   - Every entry deleted from the log is covered by a snapshot or provably not committed.
//   - No entry is committed before the leader has it on disk, also with Config.SendAhead (parallelappend.go).
//   - Raft is handed one request at a time, including heartbeats.
//   - A replica with new stores votes for no candidate whose log holds more than the initial configuration, until it
//     holds all committed entries itself (joiner).
//   - With Config.Commits, no entry that is known to be committed is replaced by another one (commitGuard). A
//     replica whose log lacks one starts only while it is joining.
//   - A replica that has lost its term helps no leader to commit or to read until it has learned it (termGuard).
//
// # Goroutines
//
//	goroutine             purpose                                           ended by
//	transport.start       receives requests                                 Close
//	transport.handleHeartbeat        one per heartbeat that waits for raft             Close
//	transport.withPiggyback   one per vote request that waits for raft          Close
//	transport.drainAndRespond      one per refused snapshot, to drain its stream     Close
//	transport.poll        one per follower that is polled for a read        Close
//	termSurvey.queryTerm        one per voter that is asked for its term          Close
//	drainedPipeline.run   one per follower that raft replicates to          raft closing the pipeline
//	parallelLog.StoreLogs one per log write concurrent with replication     Shutdown
//	roleWatcher.run       watches for changes of role                       Shutdown
//	Guards.Shutdown       waits for raft; outlives the call on a hung disk  raft stopping
//
// Each stuck leadership transfer (handover.go) leaks one of raft's goroutines.
package raftguard
