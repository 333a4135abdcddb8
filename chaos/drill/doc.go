// Package drill rehearses disasters. Each drill starts a cluster, puts it under load, causes a disaster, and repairs it
// as an operator would. Then it checks that the state is unharmed.
//
//	harness: replica processes ──────────── work ── disaster ── repair ── work ──▶ one round and root on all replicas
//	                                                                                │ stop
//	n1's log, which is never cut ── replay.Replay from its start ───────────────────┴─▶ the same root after every round
//
// With a stored state (Config.Data or Config.Load), every replica is imported from it, and the replay starts there.
// A Load without a state has its modules installed instead (modules.go). The user's canisters get messages (calls.go)
// in addition to the drill's own (data.go). Each drill records what it destroyed, and how the cluster recovered
// (account.go). Restore is the drill without a disaster: it measures a restore, and RestoreResult.WritePage shows the
// result.
//
// # Invariants
//
//   - The user's data is only read (package storedstate).
//   - A drill passes only if every replica reached the same round with the same root. Every root reported on the way must equal
//     the root from an undisturbed replay of the log. The disaster must have happened: a checkpoint was quarantined, a kill hit a
//     temporary folder, or the disk was full. A disaster that could not be brought about is undecided
//     or skipped, with the reason, never passed.
//   - The first replica is called the archive: it keeps its whole log, is never wiped, and its log is never corrupted.
//   - Replica processes exit when this process does, and temporary folders are removed when the drill ends
//     (localcluster.Folder).
//   - Ensemble runs similar drills in one process, without raft: each replica is a state machine with a checkpoint
//     store.
//
// # Goroutines
//
//   - child.Process, one per running replica, on a dedicated thread (PR_SET_PDEATHSIG); it ends with the process.
//   - harness.work starts a few clients and waits for them.
//   - harness.importState starts one goroutine per replica, and waits for them.
//   - harness.killAt starts a goroutine that repeats harness.work until the kill, and waits for it.
//
// # Sources
//
// Disaster-recovery tests of the Internet Computer (dfinity/ic, rs/tests); Netflix's "Chaos Monkey" for the idea of
// rehearsing failures before they happen.
package drill
