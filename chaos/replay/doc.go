// Package replay replays the log of a stopped replica on a fresh state machine. It compares each state root with every
// record of what that root should be.
//
//	raft.db (read-only) ── rounds ──▶ Machine ── root after each round ──▶ compared with
//	checkpoint or empty ── start ───────┘                                    · what later rounds attest
//	                                                                         · the replica's checkpoints of that index
//	                                                                         · roots that the caller knows (Config.Known)
//	first difference ──▶ search: the rounds since the last agreement again, message by message ──▶ Finding
//
// A Finding names the round, the message, the canister, the page and the bytes, as far as the remaining data allows. If two
// machines differ (another tracker, another level of optimisation), the search compares them message by message. Otherwise it
// compares the replayed state with the nearest checkpoint.
//
// Compare and CompareLive find what differs between two checkpoints or two live replicas. Rescue rebuilds a stopped
// replica's newest state, as cluster import does.
//
// # Invariants
//
//   - Nothing in the replica's folder is written. A folder in use is refused. A replay holds a shared lock while the folder is
//     open.
//   - A round's attestation is removed before the machine applies the round, since a mismatch would stop the machine.
//     This package compares the roots itself, so it can go on to find the cause of a difference.
//   - Unattested rounds at the end of a log may never have been committed. They are replayed, and counted separately.
//   - A search writes only the changes since the start of the replay, into Config.Scratch. Its checkpoints refer to the files of
//     the starting checkpoint.
//   - A log entry that can't be read ends a replay with an EntryError; it is never skipped.
//
// # Goroutines
//
// The package starts no goroutines itself. Package fsm documents those of a Machine.
//
// # Sources
//
// Delta debugging's binary search for the step that makes the difference: Zeller, "Yesterday, my program worked. Today, it
// does not. Why?" (1999).
package replay
