// Package wal keeps Raft's log, term and vote in one file, with one fdatasync for each change.
//
// Each change is a record. Records follow each other in a stream that only grows. The stream is cut into extents of 64
// KiB, which lie in any slot of the file. A slot is used again when the log has been compacted past its extent. So an
// append seldom changes the file's size, and the file system has no metadata to sync.
//
//	file    | head | slot 0: extent 7 | slot 1: extent 8 | slot 2: free | slot 3: extent 6 |
//	stream         … compacted | record | record | record | record | perhaps a torn one
//	                           ^ head.start                        ^ head.durable
//
// # Format, version 1
//
// Numbers are big endian, checksums are CRC-32C.
//
//	head     at 0, within one sector: "LSWALLOG", version (4), salt (8), start (8), durable (8), slots (8),
//	         checksum (4)
//	slot     at 4096 + 65536 n: number of the extent (8), checksum of salt and number (4), bytes of the stream
//	record   length of the table (4), of the body (8), checksum of the body (4), checksum (4), table, body
//	         The second checksum covers the salt, the record's place in the stream, the fields before it, and the
//	         table.
//	table    rows of kind (1) and two numbers (8 each):
//	         1 entry: index, length in the body    2 deletion: first and last index
//	         3 value: length of key and of value; both follow
//	entry    index (8), term (8), type (1), time in ns or 0 (8), length of the extensions (4), extensions, data
//
// # Torn writes and corruption
//
// After a record's fdatasync, the head is rewritten with head.durable set to the record's end. The head reaches the
// disk with the next sync, or when the kernel writes it back. A bad record before head.durable is corruption, because
// it was acknowledged. A later bad record was torn by a crash, and is dropped.
//
// One double fault is misclassified: the power fails before the head is on disk, and the disk also corrupts the newest
// record. That record counts as torn. A killed process leaves the head in the page cache, so this needs a crash of the
// machine. Only a second sync could tell the two cases apart.
//
// Open and Read refuse a corrupt head. Salvage recovers the salt from the slots, and searches them for records.
//
// The bodies of durable records are not verified here. Entries have checksums of their own (raftguard.CheckedLog), so
// one bad entry does not hide the others from a rescue. The salt is random and stays in the file, so a client's data
// cannot pass for a record.
//
// # Assumptions
//
// A sector of 512 bytes is written whole or not at all. A write does not harm adjacent bytes.
//
// # Invariants
//
//   - A change is on disk when its method returns, and is whole or absent after a crash.
//   - At most one record is not synced. After a failed write, nothing more is written.
//   - A slot is reused only after a head whose start lies past the slot's extent has been synced.
//
// # Goroutines
//
// The package has none. All methods are safe for concurrent use. Reads do not wait for a sync. The caller must lock
// other processes out of the file.
package wal
