// Package raftfolder reads the folders of stopped hashicorp/raft nodes: the snapshots of FileSnapshotStore, and the log
// of raft-boltdb 1 and 2. It does not use those stores, since they write when they open.
//
//	folder ──▶ find.go ──▶ Snapshot (snapshot.go), Log (log.go) ──▶ Node
//	nodes  ──▶ are they of one cluster? (identity.go) ──▶ History (history.go)
//
// # Invariants
//
//   - Files are opened only for reading. A log keeps a shared lock until Close, so its node cannot start meanwhile.
//   - Memory does not grow with the size of a snapshot or with the number of entries.
//   - No error or other text has bytes of an entry or a snapshot. So the errors of decoders are not passed on.
//
// # Goroutines
//
// The package starts none, and its values are for one goroutine.
package raftfolder
