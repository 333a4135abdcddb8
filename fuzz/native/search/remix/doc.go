// Package remix is the native search. It recombines and varies the calls of a package's unit tests, and knows no names
// and no formats: all that it knows of valid values comes from those calls. Package proposal compiles it into a test
// binary of the user's package.
//
//	Request ─▶ move each test to this clock (timeline.go), and learn its values and their links (study.go)
//	              ▼
//	           one sequence (sequence.go): replay the start of a test or of a rare sequence (replay.go, corpus.go),
//	              │                        then make varied calls (vary.go, neighbor.go)
//	              ▼
//	           a failure? drop the steps that it does not need (shorten.go) ─▶ Report
//
// Each sequence runs on a new state, in a bubble of testing/synctest, so waiting takes no time (machine.go).
//
// # Invariants
//
//   - It only proposes. Unlike in a replica, package variables outlive a sequence, the changes of a query stay, and
//     maps have a random order. So a failure here may be none there.
//   - Values and finished steps are immutable, and sequences share them.
//   - The same request gives the same reports if the program is deterministic, unless Request.Duration ends it.
//
// # Goroutines
//
// The search runs on one goroutine at a time. Main adds a watchdog, outside the bubbles.
package remix
