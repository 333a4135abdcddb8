// Package statesync transfers checkpoints between replicas, sending only the pages that the follower lacks. It
// replaces the transport's InstallSnapshot.
//
//	leader (Syncer.Send)                                     follower (Syncer.Serve)
//	    ── offer ──────────────────────────────────────────►
//	    ◄─ have: the pages that are already here ───────────
//	    ── chunks: indexes and missing pages ──────────────► verified, stored
//	    ◄─ alive, alive ──────────────────────────────────── assembled
//	    ◄─ answer ────────────────────────────────────────── installed by Raft
//
// # Invariants
//
//   - Raft sees a checkpoint only when it is complete and verified.
//   - Received pages survive a broken connection, a restart of either side and a change of leader.
//   - Lengths from a peer are bounded before they are used.
//   - A replica receives one checkpoint at a time. An older leader cannot preempt a newer one.
//
// # Goroutines
//
// A transfer runs on its caller's goroutine. The sender starts one more to read the answer, and the receiver one for
// keep-alives. All end with the connection; Syncer.Close waits for the transfers.
package statesync
