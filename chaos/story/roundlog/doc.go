// Package roundlog keeps the rounds that the replicas of a chaos run have applied, outside their own folders. A plan
// makes replicas compact, lose and corrupt their logs, so those seldom reach back to the cause of a failure.
//
// Each process appends to a file of its own, without syncs. A record is:
//
//	offset  size  field
//	0       8     round
//	8       8     log index
//	16      32    root before the round
//	48      32    root after it
//	80      4     length of the entry's data, which follows
//
// Numbers are big endian. The files do not outlive the command that wrote them, so the format has no version.
//
// # Invariants
//
//   - Writing never fails a replica. After an error, or beyond maxFileBytes, rounds are missing.
//   - Rounds are linked by their roots, not by their numbers, which repeat after the restore of a backup.
//
// The package starts no goroutines.
package roundlog
