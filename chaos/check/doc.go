// Package check judges a chaos run by its history.
//
//	events, one by one ──► Suite.Observe ──► first violation, at once
//	                           │
//	                    root-agreement   apply-order    log-matching    one-leader
//	                    committed-kept   exactly-once   linearizability checkpoint-truth
//	                    corruption-refused  no-panic    liveness        bounded-resources  faults-fired  conservation
//	                           │
//	                       Suite.Finish ──► second-opinion, replay-equivalence ──► Verdict, exit code
//
// Every checker is a name with its own documentation (Doc); registry.go says which function it is. It knows events, and neither nodes nor clocks nor
// networks: the same history gives the same verdict while the cluster runs and years later.
//
// Invariants:
//
//   - What was not seen has not held. A checker without its events is Unseen, and a required one makes the run Undecided.
//   - An event's Node is one of the header's replicas, or 0. What reads or records a history refuses others.
//   - Unknown stays unknown: a call without an answer may have happened or not, and both are fine.
//   - A plan that goes beyond what its cluster must survive has violations excused, by kind: loss excuses what loss can cause,
//     stall excuses liveness. They are still in the verdict.
//   - A violation carries the events that contradict each other, and the faults before them.
//   - Config.Window bounds what is kept of rounds, log entries and calls. Elections and faults are kept for the whole run, and with
//     Config.Replays so is an event for each message.
//   - A killed recorder leaves a history without its end. There, a violation that rests only on a missing event is undecided (testdata/cut).
//
// A checker that never failed has shown nothing. So each checker must find a violation in its files testdata/bad/CHECKER.WORDS.jsonl.
// Tests also change the events that it sees, and it must then miss one. Three checkers have no such files: faults-fired only counts,
// and second-opinion and replay-equivalence have tests of their own.
//
// Sources: Raft's properties (Ongaro & Ousterhout 2014, figure 3); Herlihy & Wing 1990 for linearizability; the search is
// porcupine's (Lowe 2017). That a log gives the order away, so that nothing needs to be searched, is used by several
// replicated databases' own tests.
package check
