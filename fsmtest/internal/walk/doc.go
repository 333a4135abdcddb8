// Package walk finds the logs that are worth the checks of a raft.FSM. An entry costs one call in a walk, and dozens in
// the checks. So a job walks far, and judges only the best logs.
//
//	explorer.go ─▶ walk.go ─▶ frontier.go ─▶ proposal.go ─▶ a log for the checks
//	     ▲                        │
//	     └────── waypoint.go ◀────┘
//
// failure.go lets a walk go on after a panic. changes.go steers the walks of an upgrade towards changed code.
//
// # Invariants
//
//   - A walk only proposes logs. No finding, step or coverage comes from one.
//   - A process in which a walk has discarded a machine ends before a log is proposed.
//   - With Config.CountsWork, the choices depend only on the caller's random numbers and on the machine.
//
// # Goroutines
//
// An Explorer belongs to one job. All jobs share the Frontier, which calls nothing while it holds its lock.
package walk
