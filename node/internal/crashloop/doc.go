// Package crashloop notices that a replica keeps dying in the same round, and names that round's calls.
//
// The usual cause is a message that needs more memory than the host has. Its outcome must not depend on the host, so it
// cannot be refused, and the replica runs it again at every start. Only an operator can end that.
//
//	first death   the record is left open, and the commit hint ends before the round
//	next start    the record names each round of the stored log while it runs; the process dies again
//	next start    the record names the same round: two deaths, a report for the log and the status
//
// # Invariants
//
//   - Only the replay of the stored log and the round after it write the record. Later ones cost two atomic loads.
//   - No error is reported: the record is only a hint, which is never synced and may be deleted.
//   - An orderly stop is no death, also in the middle of a round.
//
// The package has no goroutines.
package crashloop
