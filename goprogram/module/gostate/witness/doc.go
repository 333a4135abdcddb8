// Package witness judges the upgrade of a Go program to the module that it already runs. It reads the memories before
// and after from outside, so a bug in saving or loading cannot hide itself.
//
//	memory before ─┐
//	               ├─ gostate.CompareUpgrade ─▶ Finding: the first undeclared change, and what was not compared
//	memory after ──┘
//
// # Invariants
//
//   - A tagged field, a dropped field and the values inside a hook are never a loss.
//   - A Finding depends only on the two states. The work is bounded by the memory's size, not by a clock.
//   - A private Finding has the names of fields, but no values and no keys.
//
// The package starts no goroutines. A Witness is not safe for concurrent use.
package witness
