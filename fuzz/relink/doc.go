// Package relink removes the steps of a failing sequence that only advance a counter, such as the next ID. It serves
// the shrinkers of modules and of native machines.
//
// Take the sequence "create, create, delete 2". Without the first create, the failure needs "delete 1", so a plain
// shrinker can remove nothing. This package removes a step and edits the later arguments together:
//
//	a literal that an earlier reply had ─▶ gets the value that this reply has after the removal
//	any other number ────────────────────▶ is lowered, by a guess
//
// A literal of the first kind is linked, and the reply is its source.
//
// A wrong link or guess only wastes a run. The candidates depend only on the steps and their replies, and there are
// none without a link or a possible counter. The package starts no goroutines.
package relink
