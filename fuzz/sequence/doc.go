// Package sequence defines the steps that the fuzzer applies to an application, and their text. It runs nothing.
//
//	                     Codec.Parse (parse.go)
//	lockstep-fuzz 3      ─────────────────────▶   Sequence: steps and options
//	1 user1 calls …      ◀─────────────────────   Trace: steps, with shared prefixes (step.go)
//	                     Codec.Format (text.go)
//
// The words of the text are here too: the simulated users (user.go), the faults that steps inject (fault.go), the
// problems that a sequence can show (problem.go), and references to earlier replies (reference.go).
// docs/reference/sequences.md has the grammar.
//
// # Invariants
//
//   - A step names canisters and calls, not positions, so it keeps its meaning when other steps are removed.
//   - Parsing a formatted sequence returns the same steps, with the same bytes in each argument.
//   - Format writes the newest version of the format. Parse reads every version.
//
// # Goroutines
//
// The package starts none. A Codec and a Trace are immutable.
package sequence
