// Package logfile checks a Raft log file for corruption before it is opened.
//
// A replica's log, term and vote are one file. Package internal/wal checks a file of its own format. The other kind is a bbolt file (raft-boltdb).
// bbolt trusts its pages. A damaged page causes a panic, a memory fault or a missing entry. When the file is
// opened for writing, the panic is on bbolt's own goroutine. Check reads the file by itself,
// page by page, and believes nothing:
//
//	page 0, 1   meta: the root, the size in pages, a checksum; the newer one counts
//	page 2...   free, or of the tree:  root ─► bucket logs ─► entries by index (8 bytes, big endian)
//	                                        └► bucket conf ─► term, vote
//
// # What holds of a bbolt file that passes
//
//   - Both meta pages are whole. (bbolt goes on with the other one, and so without the newest write: an entry or a vote that
//     others count on.)
//   - Every page of the tree is inside the file, says its own number, is a branch or a leaf, and is used once.
//   - Every key and value lies inside its page; keys ascend, within the bounds that the branches above say.
//   - Entries' keys are indexes without a gap.
//
// What entries, the term and the vote hold is not judged: they have checksums of their own (raftguard.CheckedLog, raftguard.StrictStable).
//
// # Sources
//
// The file format is bbolt's, version 2 (go.etcd.io/bbolt 1.4, internal/common). Check requires
// at least as much of a tree as bbolt does when it looks for free pages.
package logfile
