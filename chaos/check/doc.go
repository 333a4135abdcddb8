// Package check verifies the history of a chaos run and produces its verdict.
//
//	events, one by one ──► Suite.Observe ──► first violation, at once
//	                           │
//	                    root-agreement   apply-order    log-matching    one-leader
//	                    committed-kept   exactly-once   linearizability checkpoint-truth
//	                    corruption-refused  no-panic    liveness        bounded-resources  faults-fired
//	                    conservation     cycles         properties      inspection      durability
//	                    protocol
//	                           │
//	                       Suite.Finish ──► second-opinion, replay-equivalence ──► Verdict, exit code
//
// Each checker has a name and a description (Doc); registry.go maps names to functions. Checkers see only events, so a
// history yields the same verdict online and when it is checked again later.
//
// A RootTable compares the roots that replicas report, here and for the observer and the drills.
//
// # Invariants
//
//   - A checker that received none of its events is Unseen or Open. The run is Undecided if any checker is Open, or a
//     required one is Unseen.
//   - A run with faults, none of which had an effect, is Undecided. A batch is Undecided for that reason only if no run
//     agreed (Verdict.Untested).
//   - An event's Node is one of the header's replicas, or 0. Readers and recorders reject other values.
//   - A call without a response may or may not have taken effect. Checkers accept both.
//   - If a plan exceeds the faults that its cluster must survive, the matching violations are excused: "allow loss"
//     excuses those that data loss can cause, and "allow stall" excuses liveness. The verdict still lists them.
//   - After a restore, the checkers still enforce the rounds that the backup contains, and forget later ones
//     (rollback.go).
//   - A violation carries the conflicting events and the faults that preceded them.
//   - Config.Window bounds the rounds, log entries and calls in memory. Elections and faults are kept for the whole
//     run. With Config.Replays, one event per message is also kept for the whole run. These rows are packed without
//     loss (table.go).
//   - If the history is truncated, a missing event makes its check undecided, not violated (testdata/cut).
//
// # Testing the checkers
//
// Each checker must find a violation in its files testdata/bad/CHECKER.WORDS.jsonl. The tests also remove information
// from its input, and require that it then misses a violation. Three checkers have no such files: faults-fired only
// counts, and second-opinion and replay-equivalence have their own tests.
//
// # Sources
//
// Raft's safety properties: Ongaro & Ousterhout 2014, figure 3. Linearizability: Herlihy & Wing 1990; the search is
// porcupine's (Lowe 2017). The main check needs no search, because the log determines the order of calls.
package check

// Adding a check of `chaos`:
//
//  1. In a new file of `chaos/check`, implement `checker` (`suite.go`). Judge only the history's events, so that
//     `--rejudge` reaches the same verdict.
//  2. Add its row to `registry.go`.
//  3. Add a history that only this check rejects, as `NAME.CASE.jsonl` in `chaos/check/testdata/bad`. If the simulator
//     can show the violation, plant a bug in `chaos/sim/plant`.
//
// The history cannot show some rules, such as what a replica has synced when it votes. Check those with an observer in
// `chaos/sim/internal/stepcheck`, as `reads.go` does, and add it to `registry` there.
