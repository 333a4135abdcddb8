// Package invariant has the rules for an application's invariants that replicas must agree on: what an answer means,
// and when a guarded upgrade is undone.
//
//	names in the log ─▶ Guard ─▶ the new version's answers ─▶ for each false one, the old version's ─▶ Text
//
// # Invariants
//
//   - Verdicts and texts are replicated state from rule set 9 on. A change to either needs a new rule set.
//   - The proposer finds the invariants, and the log has their names. So no replay depends on how a release reads a
//     module's interface.
//   - Only an explicit true holds. An unreadable reply fails, and a query that could not finish is unknown.
//
// The package starts no goroutines.
package invariant
