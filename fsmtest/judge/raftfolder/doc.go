// Package raftfolder reads the folders of stopped hashicorp/raft nodes: the snapshots of FileSnapshotStore, and the log
// of raft-boltdb 1 and 2 or raft-wal. It also reads archives of such folders, and backups. It does not use those
// stores, since they write when they open. Of raft-wal it uses the reader of segments, and not the main package, whose
// imports redirect package log and open a socket in every process.
//
//	file   ──▶ archive.go ──▶ folder
//	folder ──▶ find.go ──▶ Snapshot (snapshot.go, backup.go), Log (log.go, wal.go) ──▶ Node
//	nodes  ──▶ are they of one cluster? (identity.go) ──▶ History (history.go)
//
// # Invariants
//
//   - Files are opened only for reading. A log keeps a shared lock until Close, so its node cannot start meanwhile.
//   - Only archives are copied. Nothing is written outside the scratch folder, and no link in a copy leaves it.
//   - Memory does not grow with the size of a snapshot or with the number of entries, beyond one segment's index.
//   - No error or other text has bytes of an entry or a snapshot. So the errors of decoders are not passed on.
//
// # Goroutines
//
// The package starts none, and its values are for one goroutine.
package raftfolder
