// Package knobs lowers a replica's internal caches and thresholds, so that a short chaos run takes the paths behind
// them: evictions, partial merges, split batches. A plan records them as "knobs=NAME:NUMBER,..." on a replica's line.
//
//	Generate ──► plan.Options.Knobs ──► Node, With ──► configurations of node, raftguard, fsm and snapshot
//
// Invariants:
//
//   - A knob changes no replicated outcome, and no limit that a program or its data can meet. So replicas may have
//     different knobs, and a knob that leaks into the state shows as a divergence.
//   - A knob's name and the meaning of its number never change: stored plans depend on them.
//
// To add a knob, give the threshold a field in its package's configuration. Then add a row to table, and one to
// docs/reference/plans.md.
//
// Sources: FoundationDB's simulator randomizes its knobs. Swarm testing (Groce et al., ISSTA 2012) turns each feature
// on or off for a whole run.
package knobs
