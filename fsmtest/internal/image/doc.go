// Package image copies the state of a raft.FSM by reflection, and lists the paths at which two copies differ.
//
//	a machine or a reply ──Of──▶ Image ──Differences──▶ paths, with the value on each side
//
// walk.go copies the fields. normalize.go and cycles.go add a second image of each container, without its layout, which
// only excuses differences. So paths keep the fields of containers, and the patterns of Options.Ignore can name them.
//
// The package is frozen: comparing more would fail users' tests that pass today. New readers and rules belong to
// cluster fuzz, in internal/fsmjudge/image of the main module. The module fsmtest/public tests real databases.
//
// # Invariants
//
//   - An image has no addresses, capacities or map order, so equal states have no differences.
//   - Reading a machine does not change its state.
//   - The package imports only the standard library, and compiles with Go 1.22.
//
// The package starts no goroutines. A walk holds the mutexes of the structs that it has entered.
package image
