// Package walk finds the logs that are worth the checks of a raft.FSM. A walk applies generated entries once, on one
// machine, and only watches which code they reach. An entry costs one call in a walk, and dozens in the checks. So a
// job, which is one of a search's parallel workers, walks far, and judges only the best logs.
//
//	explorer.go ─▶ walk.go ─▶ frontier.go ─▶ proposal.go ─▶ a log for the checks
//	     ▲                        │
//	     └────── waypoint.go ◀────┘
//
// failure.go lets a walk go on after a panic. changes.go steers the walks of an upgrade towards changed code.
//
// # Terms
//
//   - A goal is a block of code, or the success of a kind of command.
//   - A goal is pending from when a walk reaches it until a job takes a log that reaches it to all checks.
//   - A path is a hash of the goals that one entry reaches.
//   - A waypoint is a log that has ended in a new or rare path, and from which later walks continue.
//   - A seed is a log of an earlier search: a file of the corpus, or a stale log, which older unit tests have applied.
//
// # Invariants
//
//   - A walk only proposes logs. No finding, step or reported coverage comes from a walk.
//   - A process in which a walk has discarded a machine ends before a log is proposed.
//   - With Config.CountsWork, the choices depend only on the caller's random numbers and on the machine.
//
// # Goroutines
//
// An Explorer belongs to one job. All jobs share the Frontier, which calls nothing while it holds its lock.
package walk
