// Package image copies the state of a raft.FSM by reflection, and lists the paths at which two copies differ.
//
//	a machine or a reply ──walk.go──▶ Image ──Differences──▶ paths, with the value on each side
//
// # Invariants
//
//   - An image has no addresses, capacities or map order, so equal states have equal images.
//   - The package imports only the standard library and package library. fsmtest has a generated copy, and users'
//     test binaries get one.
//
// The package starts no goroutines. A walk holds the mutexes of the structs that it has entered.
package image
