// Package archive stores backups and the committed rounds between them. Package follow fills an archive, and package
// timeline restores from it.
//
//	archive.lock                         held by the one writer
//	.partial/                            files that are not complete yet
//	0001-20270102T140000Z/               a history: one cluster's rounds, without a gap
//	    000000010803-5f3a09c1.backup     a base: an ordinary backup, named by its round and its CRC-32C
//	    000000010803-5f3a09c1.extra      empty; present if that base is an extra one (extra.go)
//	    00000001.rounds                  a segment: rounds and marks (segment.go)
//	    abandoned                        empty; present if the cluster later lost or changed some of these rounds
//
// Package recovery defines these words. A history's folder can be read as an archive by itself.
//
// # Invariants
//
//   - A file gets its name only when it is complete and synced. After that, only the newest segment grows.
//   - A round counts only once a mark follows it, so a writer may be killed at any write.
//   - A segment begins with a copy of the previous segment's last mark, so a missing part is noticed.
//   - A base is verified before it gets its name, and gets it only after a mark has reached its round.
//   - Folders have the mode 0700, and files 0600.
//
// # Goroutines
//
// The package starts none. Readers take no lock, and may run concurrently with the writer.
package archive
