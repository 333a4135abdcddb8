// Package shrink makes a failing sequence short and simple, and explains it. It needs a runner.Runner, but no search.
//
//	Counterexample ─▶ Minimize (shrink.go) ─▶ replay of the saved text, without probes ─▶ Failure, with its events
//	                    removes steps           (confirm.go)
//	                    simplifies faults, waits and callers (step.go)
//	                    simplifies arguments (value.go)
//	                    removes steps that only advance a counter (counter.go, package relink)
//	                    replaces strings by letters (letters.go)
//	                    prefers calls that a JSON client can send (translate.go)
//
// Violation does all of this. Warning spends less work, and does not replay. A candidate is a changed sequence that a
// pass proposes, and a pass is one of the reductions above.
//
// The passes run nothing. They ask a predicate whether a candidate still fails, and a runner.Target for the methods'
// types. The predicate of the exported functions applies each candidate to the runner (replayer.go). That of the tests
// is a Go function.
//
// # Invariants
//
//   - A candidate is kept only if it fails with the same runner.Key.
//   - A shrunk argument keeps its Candid types, and an argument that the user has prescribed is not changed.
//   - A violation counts as confirmed only if it occurs again on a new state machine without coverage instrumentation,
//     starting from the initial state.
//   - Effort is limited by work, not by a clock, so the result is reproducible.
//
// # Goroutines
//
// The package starts none. The replayer replaces the runner's callbacks, so the runner cannot search afterwards.
//
// # Sources
//
// Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing Input" (2002).
package shrink
