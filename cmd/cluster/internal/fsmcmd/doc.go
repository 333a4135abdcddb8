// Package fsmcmd runs `cluster fuzz` for a package whose tests declare lockstepFSM with one parameter. That machine
// runs natively, and no WebAssembly is built.
//
//	Select ──▶ fsmbuild.Build ──▶ logs: --corpus or --replay, -- COMMAND, unit tests
//	                                └─▶ fsmcheck.Search or Replay ──▶ Outcome ──▶ runner.Result
//
// The result has the type of any other search, so package chaoscmd prints and saves it with the same code.
//
// # Invariants
//
//   - A flag works or is refused, before anything is built.
//   - A search without a judged log, or an interrupted one, never holds.
//   - All text of the user's in a result has its control codes escaped.
//
// # Goroutines
//
// The package starts none. The functions of a Listener are called one at a time.
package fsmcmd
