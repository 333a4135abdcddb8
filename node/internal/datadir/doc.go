// Package datadir manages a replica's data directory: its lock, metadata and format version, the quarantine of
// unusable data, evidence of a divergence, and the import of checkpoints. dir.go shows the layout.
//
// # Invariants
//
//   - One process uses a directory at a time, and only for the node and cluster that node.json names.
//   - node.json is replaced atomically. The cluster identity and the membership in it survive a quarantine.
//   - Whatever Open finds is durable, even if the previous process was killed before a sync.
//   - The format is raised before anything is stored that an older program cannot read.
//   - Everything that is created in a directory is private, since its own mode may be beyond change.
//   - A directory of an unknown version is refused and left unchanged.
//
// The only goroutine is that of a [Watcher], which stops a replica whose files were deleted or replaced.
package datadir
