// Package propertymonitor queries the properties of a user's application during a run, and records the outcome in the
// run's history. The checker "properties" of package check draws the conclusion. Runs, chaos runs and drills share it.
//
//	New ──▶ Sample, Sample, … ──▶ Finish
//	        invariants            invariants on the final state, then at_rest_* once no call is under way
//
// # Invariants
//
//   - New records every property as unanswered, so a run that ends before Finish is undecided.
//   - An answer to at_rest_* counts only if it read a round in which no call was queued or outstanding.
//   - An at_rest_* property that is false is a violation only if no timer or heartbeat is pending that could make it
//     true, or if it stays false after Cluster.Skip has advanced the clocks to the next one maxSkips times.
//   - Queries change no state. Finish commits rounds, but only to check at_rest_* properties.
//
// # Goroutines
//
// Remote.Watch starts one per replica, until its stop function returns. All methods of Monitor may run concurrently,
// except Finish. A nil *Monitor has no properties, and its methods do nothing.
package propertymonitor
