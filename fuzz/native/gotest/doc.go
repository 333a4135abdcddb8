// Package gotest turns a failure of a Go program into a plain Go test for the program's own package.
//
//	Scenario ──writer.go──▶ source ──run.go──▶ test binary ──sandbox──▶ NativeTest, with the count of failed runs
//
// Arguments become Go expressions (literal.go, json.go), and values from earlier replies become variables (reply.go,
// jsonvalue.go). A difference between replicas becomes a comparison of two instances (twins.go). The test logs the
// results of its steps as the failure's description prints them (log.go).
//
// # Invariants
//
//   - Nothing is written to the user's module: the compiler sees the test in an overlay.
//   - A returned test compiles for the host, and its names are new to the package.
//   - The test runs only in a sandbox. A run in which that denied an action does not confirm the failure.
//
// The package starts no goroutines.
package gotest
