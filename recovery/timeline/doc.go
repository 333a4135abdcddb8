// Package timeline rebuilds the state of any past round, from an archive or from a stopped replica's log.
//
// Package replay is the tool for a root that differs, and traces it to a page. A Player only reports it.
//
// # Invariants
//
//   - A time selects a round only if every clock that the source recorded agrees on it.
//   - A Player compares its roots with all attestations and marks that it passes.
//   - The source is only read.
//
// # Goroutines
//
// The package starts none itself, and its types are not safe for concurrent use.
package timeline
