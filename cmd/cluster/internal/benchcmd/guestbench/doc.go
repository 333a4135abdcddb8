// Package guestbench measures what the memory system costs real programs. It applies rounds to a state machine, as a
// replica does, and repeats each execution on resident memory without tracking.
//
//	Guest ──messages──► replica: fsm.Machine ──executions──► resident: the same compiled modules
//	                      │ round time, hashing time           │ execution time
//	                      └──────────────► Row ◄───────────────┘
//
// The replica's time is all of Machine.ApplyRound: execution, tracking, commit, the memory audit and the round's
// bookkeeping. Hashing is timed within it and reported separately. Raft and checkpoints are not part of it, and
// messages have no session. The two sides alternate in slices of a few thousand messages. Times are totals of wall
// time, so every garbage collection of the guest counts.
//
// The replica's background work, such as copy-in, goes on during the resident side's turn, as it would between a
// node's rounds. It is then missing from the replica's wall time, and its TLB shootdowns can slow the resident side.
// Both lower Row.Ratio. Row.CPU includes that work.
//
// # Invariants
//
//   - Both sides do the same work. Each execution must use the same fuel and return the same reply on both, and in the
//     end each canister must have the same root. Otherwise Run fails.
//   - The resident side cannot roll back, so it skips the executions whose changes the replica discarded. Row.Discarded
//     counts them. They raise the ratio.
//   - Stable memory has no resident form: both sides commit it. That lowers the ratio, and the table says so.
//
// Run starts no goroutine that outlives it.
package guestbench
