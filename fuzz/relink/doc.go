// Package relink removes the steps of a failing sequence that only advance a counter, such as the next ID. Later steps
// name the counter's values, so they must change too. It serves the shrinkers of modules and of native machines.
//
//	a literal that an earlier reply had ─▶ gets the value that this reply has after the removal
//	any other number ────────────────────▶ is lowered, by a guess
//
// A wrong link or guess only wastes a run. The candidates depend only on the steps and their replies, and there are
// none without a link or a possible counter. The package starts no goroutines.
package relink
