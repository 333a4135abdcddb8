// Package remix is the native search: a coverage-guided fuzzer that recombines and mutates the calls of a package's
// unit tests. It knows no names and no formats: all that it knows of valid values comes from those calls. Package
// proposal compiles it into a test binary of the user's package.
//
//	Request ─▶ move each test to this clock (timeline.go), and learn its values and their links (learn.go)
//	              ▼
//	           one sequence (sequence.go): replay the start of a test or of a rare sequence (replay.go, corpus.go),
//	              │                        then make mutated calls (mutate.go, neighbor.go)
//	              ▼
//	           a failure? drop the steps that it does not need (shorten.go) ─▶ Report
//
// Each sequence runs on a new state, in a bubble of testing/synctest, so waiting takes no time (machine.go).
//
// # Terms
//
//   - A place is a position in the methods' types at which a value can occur, such as the field Order.ID (place.go).
//   - An example is a value that a place had in a unit test.
//   - An observation is a scalar in the argument or reply of a successful call of the current sequence (pool.go).
//   - A value is issued if the program has chosen it, like an ID. Its origin is the place in the reply that had it.
//   - A source of a place is another place whose values it may take. The two are linked if a test has done so.
//   - A call is refused if it returns an error.
//
// # Invariants
//
//   - The search only proposes failures. Unlike in a replica, package variables outlive a sequence, the changes of a
//     query stay, and maps have a random order. So a failure here may not occur in the module.
//   - Values and finished steps are immutable, and sequences share them.
//   - The same request gives the same reports if the program is deterministic, unless Request.Duration ends it.
//
// # Goroutines
//
// The search runs on one goroutine at a time. Main adds a watchdog, outside the bubbles.
package remix
