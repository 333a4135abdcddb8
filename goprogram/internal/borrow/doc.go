// Package borrow cuts a function out of one version of a package, with the helpers that it needs, and makes test files
// of them for an older version. The test of an upgrade uses it to create an old raft.FSM with the newer version's
// lockstepFSM.
//
// A helper is a declaration in a file that only tests have. The setup of the tests is their init functions and
// TestMain.
//
// # Invariants
//
//   - Apart from the function itself, no production code is borrowed: it would hide a difference between the versions.
//   - The setup of the tests is borrowed too, since it may configure what the function creates.
//   - Names are matched without the types of other packages, so it errs towards borrowing too much. The compiler
//     decides whether the result fits.
//
// The package reads no files, and starts no goroutines.
package borrow
