// Package stub completes a Go package that compiles for the host, but lacks something on wasip1. Most such packages
// belong to a database on disk that a program imports and never runs.
//
//	the host's other files ──▶ constants, types, and functions that trap (host.go)
//	                                  │
//	the files for wasip1 ─────────────┴─▶ type check ──▶ remove what has errors (repair.go) ──┐
//	                                          ▲───────────────────────────────────────────────┘
//
// # Invariants
//
//   - Code that runs behaves as it was written. A statement that needs something missing traps, and names it. The trap
//     is no panic, so the program cannot recover from it.
//   - A variable that cannot be initialized is removed, so the statements that use it trap. If its initializer calls
//     code outside the standard library, the initialization traps instead, since that call may have had an effect.
//   - The host's other files are not initialized. If that could have an effect, the package is refused (effect.go).
//   - An error that does not stem from something missing is returned.
//   - The files for wasip1 keep their line numbers. The same input gives the same output.
//
// The package starts no goroutines, and reads no files.
package stub
