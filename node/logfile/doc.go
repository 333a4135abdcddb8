// Package logfile checks a Raft log file for corruption before it is opened.
//
// A replica's log, term and vote are in one file, either in the format of package node/internal/wal, which
// checks its own files, or in bbolt's (raft-boltdb). bbolt trusts its pages: a corrupt page causes a panic, a memory
// fault or a missing entry. When the file is opened for writing, the panic is on bbolt's own goroutine. Check therefore
// parses the file itself and validates every page:
//
//	page 0, 1   meta: the root, the size in pages, a checksum; the newer one counts
//	page 2...   free, or of the tree:  root ─► bucket logs ─► entries by index (8 bytes, big endian)
//	                                        └► bucket conf ─► term, vote
//
// # Guarantees for a bbolt file that passes
//
//   - Both meta pages are valid. (bbolt would fall back to the other one and lose the newest write: an entry or a vote
//     that other replicas rely on.)
//   - Every page of the tree is inside the file, has the right page number, is a branch or a leaf, and is used once.
//   - Every key and value lies inside its page; keys ascend, within the bounds set by the parent branches.
//   - Entries' keys are indexes without a gap.
//
// The contents of entries, the term and the vote are not checked: they have their own checksums (raftguard.CheckedLog,
// raftguard.StrictStable).
//
// # Sources
//
// The file format is bbolt's, version 2 (go.etcd.io/bbolt 1.5, internal/common). Check requires
// at least as much of a tree as bbolt does when it looks for free pages.
package logfile
