// Package monitor queries the properties of a user's application during a run, and records the outcome in the run's
// history. The checker "properties" of package check draws the conclusion. Runs, chaos runs and drills share it.
//
//	New ──▶ Sample, Sample, … ──▶ Finish
//	        invariants            invariants on the final state, then at_rest_* once the cluster is at rest
//
// # Invariants
//
//   - New records every property as unanswered, so a run that breaks off before Finish is undecided.
//   - An answer to at_rest_* counts only if it read a round in which no call was queued or outstanding.
//   - False at rest is a violation only if no timer or heartbeat can change it, or if Cluster.Skip let them run long.
//   - Queries change no state. Only Finish makes rounds, and only for at_rest_*.
//
// # Goroutines
//
// Remote.Watch starts one per replica, until its stop function returns. All methods of Monitor may run concurrently,
// except Finish. A nil *Monitor has no properties, and its methods do nothing.
package monitor
